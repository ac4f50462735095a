//! Splits a sum of money in proportion to plays.

use std::cmp::Reverse;

/// The cents for each count of plays, by the largest remainder method. They add up to `cents`
/// unless all counts are 0. In a tie, the earlier count gets the cent.
pub fn split(cents: u64, plays: &[u64]) -> Vec<u64> {
    let total: u128 = plays.iter().copied().map(u128::from).sum();
    if total == 0 {
        return vec![0; plays.len()];
    }

    let scaled = |index: usize| u128::from(cents) * u128::from(plays[index]);
    let mut order: Vec<usize> = (0..plays.len()).collect();
    let mut shares: Vec<u64> = order.iter().map(|index| (scaled(*index) / total) as u64).collect();

    // Rounding down leaves some cents over, which go to the largest remainders.
    let leftover = cents - shares.iter().sum::<u64>();
    order.sort_by_key(|index| Reverse(scaled(*index) % total));
    for index in order.into_iter().take(leftover as usize) {
        shares[index] += 1;
    }
    shares
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn shares_add_up_and_are_within_a_cent(cents: u64, plays in vec(1..1_000_000u64, 1..50)) {
            let shares = split(cents, &plays);
            let total = u128::from(plays.iter().sum::<u64>());

            prop_assert_eq!(shares.iter().sum::<u64>(), cents);
            for (share, plays) in shares.into_iter().zip(plays) {
                let exact = u128::from(cents) * u128::from(plays);
                prop_assert!((u128::from(share) * total).abs_diff(exact) < total);
            }
        }
    }
}
