//! The `Regions` service, for operators.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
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

/// The limit on the songs that one request restricts, so that their ids fit into one operation.
const ITEMS_MAX: usize = 10_000;
const LISTED_MAX: usize = 2000;

#[tonic::async_trait]
impl regions_server::Regions for SourcesService {
    async fn set(&self, request: Request<RegionRule>) -> Result<Response<RegionRules>, Status> {
        let who = Requester::of(request.extensions());
        let rule = request.into_inner();
        let changes = &self.changes;
        let state = changes.current().await?;
        // This is checked before any name is looked up, so that a refusal reveals nothing about
        // sources or accounts.
        if !who.operates(&state) {
            return Err(ApiError::from(Denial::NeedsOperator).into());
        }

        // A request without a type only lists the rules.
        if !rule.r#type.is_empty() {
            let caller = changes.caller(&who, "", "")?;
            let set = change(&state, &rule)?;
            let record = changes.people.record(who.actor(), "set regions");
            let committed = changes.commit(operation(Some(caller), Kind::SetRegions(set))).await;

            let code = committed.as_ref().err().map(ApiError::code);
            let outcome = code.as_ref().map_or("ok", |code| code.as_str());
            changes.people.audit.write(&record, outcome).await;
            committed?;
        }

        let state = changes.group.read(Shard::clone);
        let listed = changes.compute(move || rules(&state)).await?;
        Ok(Response::new(listed))
    }
}

/// Turns a rule into its operation, by resolving the name of its target.
fn change(state: &Shard, rule: &RegionRule) -> Result<SetRegions, ApiError> {
    let mut set = SetRegions { regions: rule.regions.join(","), ..SetRegions::default() };
    match rule.r#type.as_str() {
        "source" => {
            let unknown = || {
                refuse!(
                    Invalid::no_source,
                    "there is no such source; `jam library status` lists them"
                )
            };
            let (id, _) = state.library().source_named(&rule.id).ok_or_else(unknown)?;
            set.source = id.0;
        }
        "account" => {
            let account = state.people().named(&names::fold(&rule.id));
            set.account = account.ok_or(Denial::PersonUnknown)?.id.to_wire();
        }
        "room" => set.room.clone_from(&rule.id),
        "item" => set.items = items(state, &rule.id)?,
        _ => return Err(ApiError::bad_request("the type must be source, item, account or room")),
    }
    Ok(set)
}

/// The items that the id of a song, an album or an artist stands for.
fn items(state: &Shard, id: &str) -> Result<Vec<u32>, ApiError> {
    let items: Vec<_> = match parse_id(id)? {
        Selection::Song(song) => state.library().item(song).iter().map(|item| item.id.0).collect(),
        Selection::Group(group) => state.library().items_in(group).map(|item| item.id.0).collect(),
        _ => {
            return Err(ApiError::bad_request("name a song, an album or an artist of the library"));
        }
    };

    match items.len() {
        0 => Err(Rejection::item_unknown(&id).into()),
        1..=ITEMS_MAX => Ok(items),
        _ => Err(refuse!(
            Limit::too_many_chosen,
            "one request limits {ITEMS_MAX} songs at most; limit their source",
            limit = ITEMS_MAX
        )),
    }
}

/// Lists the first [`LISTED_MAX`] rules, and counts all of them.
fn rules(state: &Shard) -> RegionRules {
    let library = state.library();
    let mut all = RegionRules::default();
    let mut add = |kind: &str, id: &str, title: &str, regions: &Regions| {
        if regions.is_empty() {
            return;
        }
        all.total += 1;
        if all.rules.len() < LISTED_MAX {
            all.rules.push(RegionRule {
                r#type: kind.to_owned(),
                id: id.to_owned(),
                title: title.to_owned(),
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
