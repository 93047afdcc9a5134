//! Benchmarks: banister beside the script of an expert, on new clusters. They print figures, and judge no time.

#[path = "../../ssh/acting.rs"]
mod acting;
mod add;
mod ansible;
mod ca;
#[path = "../../support/delay.rs"]
mod delay;
mod distance;
mod encryption;
mod ratio;
mod recover;
mod renew;
mod replace;
mod restore;
mod upgrade;

pub const BENCHMARKS: [(&str, fn()); 12] = [
    ("speed::add::three_masters_become_five", add::three_masters_become_five),
    ("speed::add::the_same_with_the_default_grace_period", add::the_same_with_the_default_grace_period),
    ("speed::ansible::a_hundred_hosts_beside_ansible", ansible::a_hundred_hosts_beside_ansible),
    ("speed::ca::the_cas_are_extended_and_rotated", ca::the_cas_are_extended_and_rotated),
    ("speed::distance::check_with_a_round_trip_of_100_ms", distance::check_with_a_round_trip_of_100_ms),
    (
        "speed::encryption::the_key_is_rotated_with_1000_and_10000_secrets",
        encryption::the_key_is_rotated_with_1000_and_10000_secrets,
    ),
    ("speed::recover::a_namespace_beside_a_restore", recover::a_namespace_beside_a_restore),
    ("speed::renew::an_expired_cluster_is_renewed", renew::an_expired_cluster_is_renewed),
    ("speed::renew::a_renewal_is_undone", renew::a_renewal_is_undone),
    ("speed::replace::a_dead_master_is_replaced", replace::a_dead_master_is_replaced),
    ("speed::restore::a_restore_beside_a_script", restore::a_restore_beside_a_script),
    ("speed::upgrade::a_minor_upgrade_beside_a_script", upgrade::a_minor_upgrade_beside_a_script),
];
