//! The `Regions` service, for operators.

use jam_engine::error::api_error::ApiError;
use jam_features::changes::operation;
use jam_features::library::queueing::parse_id;
use jam_people::{Requester, names};
use jam_proto::command::Rejection;
use jam_proto::library::{Regions, Selection};
use jam_proto::people::Denial;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SetRegions;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::{RegionRule, RegionRules, regions_server};
use tonic::{Request, Response, Status};

use super::sources::SourcesService;

/// Songs that one request limits. Their ids fit into one operation.
const ITEMS_MAX: usize = 10_000;
const LISTED_MAX: usize = 2000;

#[tonic::async_trait]
impl regions_server::Regions for SourcesService {
    async fn set(&self, request: Request<RegionRule>) -> Result<Response<RegionRules>, Status> {
        let (who, changes) = (Requester::of(request.extensions()), &self.changes);
        let (rule, state) = (request.into_inner(), changes.current().await?);
        // Before any name is looked up, so that a refusal tells nothing about sources or accounts.
        if !who.operates(&state) {
            return Err(ApiError::from(Denial::NeedsOperator).into());
        }
        if !rule.r#type.is_empty() {
            let (caller, set) = (changes.caller(&who, "", "")?, change(&state, &rule)?);
            let record = changes.people.record(who.actor(), "set regions");
            let committed = changes.commit(operation(Some(caller), Kind::SetRegions(set))).await;
            let code = committed.as_ref().err().map(ApiError::code);
            changes.people.audit.write(&record, code.as_ref().map_or("ok", |it| it.as_str())).await;
            committed?;
        }
        let state = changes.group.read(Shard::clone);
        Ok(Response::new(changes.compute(move || rules(&state)).await?))
    }
}

fn change(state: &Shard, rule: &RegionRule) -> Result<SetRegions, ApiError> {
    let invalid = |message: &str| ApiError::Invalid(message.to_owned());
    let mut set = SetRegions { regions: rule.regions.join(","), ..SetRegions::default() };
    match rule.r#type.as_str() {
        "source" => {
            let unknown = || invalid("there is no such source; `jam library status` lists them");
            set.source = state.library().source_named(&rule.id).ok_or_else(unknown)?.0.0;
        }
        "account" => {
            let account = state.people().named(&names::fold(&rule.id));
            set.account = account.ok_or(Denial::PersonUnknown)?.id.to_wire();
        }
        "room" => set.room.clone_from(&rule.id),
        "item" => set.items = items(state, &rule.id)?,
        _ => return Err(invalid("the type must be source, item, account or room")),
    }
    Ok(set)
}

fn items(state: &Shard, id: &str) -> Result<Vec<u32>, ApiError> {
    let items: Vec<_> = match parse_id(id)? {
        Selection::Song(song) => state.library().item(song).iter().map(|item| item.id.0).collect(),
        Selection::Group(group) => state.library().items_in(group).map(|item| item.id.0).collect(),
        _ => {
            return Err(ApiError::Invalid(
                "name a song, an album or an artist of the library".to_owned(),
            ));
        }
    };
    match items.len() {
        0 => Err(Rejection::item_unknown(&id).into()),
        1..=ITEMS_MAX => Ok(items),
        _ => Err(ApiError::Limit(format!(
            "one request limits {ITEMS_MAX} songs at most; limit their source"
        ))),
    }
}

fn rules(state: &Shard) -> RegionRules {
    let (library, mut all) = (state.library(), RegionRules::default());
    let mut add = |kind: &str, id: &str, title: &str, regions: &Regions| {
        all.total += u32::from(!regions.is_empty());
        if !regions.is_empty() && all.rules.len() < LISTED_MAX {
            let [r#type, id, title] = [kind, id, title].map(str::to_owned);
            all.rules.push(RegionRule {
                r#type,
                id,
                title,
                regions: regions.names().map(str::to_owned).collect(),
            });
        }
    };
    for (_, source) in library.sources() {
        add("source", &source.name, &source.name, &source.regions);
    }
    for (id, region) in library.account_regions() {
        if let Some(person) = state.people().get(id) {
            add("account", person.author.name(), person.author.name(), region);
        }
    }
    for (code, room) in state.rooms() {
        if let Some(settings) = library.room(code) {
            add("room", &code.to_string(), room.name(), &settings.region);
        }
    }
    for item in library.items().filter(|item| !item.regions.is_empty()) {
        add("item", &item.id.to_string(), &item.details().title, &item.regions);
    }
    all
}
