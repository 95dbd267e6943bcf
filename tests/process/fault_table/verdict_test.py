"""The rule by which a cell of the table of faults fails."""

import unittest

from verdict import MEASURES, is_decided, is_failed, is_worse, late_watches, worse_measures

CLEAN = dict.fromkeys(MEASURES, 0)
TIE, LOSS = (CLEAN, CLEAN), (CLEAN, {**CLEAN, "demotions": 1})


class VerdictTest(unittest.TestCase):
    def test_the_limits_of_noise(self):
        for measure, etcd, within, beyond in (("go", 0, 4, 5), ("stele", 50, 72, 73),
                                              ("demotions", 0, 0, 1), ("broken_watches", 3, 3, 4),
                                              ("return_s", 0, 2, 2.1),
                                              ("dead_lease_s", 20, 24, 24.1)):
            with self.subTest(measure):
                self.assertFalse(is_worse(measure, etcd, within))
                self.assertTrue(is_worse(measure, etcd, beyond))
                self.assertFalse(is_worse(measure, beyond, etcd))

    def test_never_is_worse_than_any_time(self):
        self.assertTrue(is_worse("return_s", 59, None))
        self.assertFalse(is_worse("return_s", None, 59))
        self.assertFalse(is_worse("return_s", None, None))

    def test_most_rounds_decide(self):
        self.assertEqual(worse_measures([LOSS, TIE, LOSS]), ["demotions"])
        self.assertEqual(worse_measures([LOSS, TIE, TIE]), [])

    def test_a_gain_makes_up_for_no_loss(self):
        self.assertEqual(worse_measures([({**CLEAN, "go": 99}, LOSS[1])] * 2), ["demotions"])

    def test_a_chosen_loss_excuses_only_its_figure_in_its_cell(self):
        late = (CLEAN, {**CLEAN, "dead_lease_s": 17})
        self.assertFalse(is_failed("pause:all", [late]))
        self.assertTrue(is_failed("pause:leader", [late]))
        self.assertTrue(is_failed("pause:all", [LOSS]))

    def test_a_loss_is_repeated_until_two_rounds_agree(self):
        for rounds in ([], [LOSS], [LOSS, TIE]):
            self.assertFalse(is_decided(rounds))
        for rounds in ([TIE], [LOSS, LOSS], [LOSS, TIE, TIE]):
            self.assertTrue(is_decided(rounds))

    def test_a_watch_is_late_only_beside_another(self):
        arrivals = {"prompt": {1: 0, 2: 45}, "slow": {1: 10}, "late": {1: 11, 2: 45}, "silent": {}}
        self.assertEqual(late_watches(arrivals, 50), {"late", "silent"})
        self.assertEqual(late_watches({"one": {}, "other": {}}, 50), set())


if __name__ == "__main__":
    unittest.main()
