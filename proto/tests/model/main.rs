//! The state machine: its rules, limits and properties, and the messages of earlier releases.

mod earlier_messages;
mod lead;
mod levels;
mod limits;
mod order_of_queues;
mod people;
mod play_order;
mod properties;
mod rules;
mod year;
