namespace Orchestrator.Tests.Integration.Operations;

/// <summary>The check of the operations test. Each event is "WHAT HOST [CONTAINER]".</summary>
internal sealed class BudgetCheckTests
{
    [TestCase("Signalled 1 db.1.a, Signalled 2 db.2.a")]
    [TestCase("Signalled 1 db.1.a, Lost 1 db.1.b, Signalled 2 db.2.a")]
    [TestCase("HostDown 1, Signalled 2 db.2.a")]
    public void A_second_unavailable_slot_is_reported(string events) =>
        Assert.That(() => Replay(events), Throws.TypeOf<AssertionException>());

    [TestCase("Signalled 1 db.1.a, Healthy 1 db.1.b, Signalled 2 db.2.a", 2)]
    [TestCase("Healthy 3 db.1.b, Signalled 1 db.1.a, Signalled 2 db.2.a", 1)]
    [TestCase("Signalled 1 db.1.a, HostLost 2, Signalled 2 db.2.a", 1)]
    [TestCase("HostDown 1, Healthy 3 db.1.b, Signalled 2 db.2.a", 1)]
    public void Replaced_slots_and_faults_are_within_the_budget(string events, int stops) =>
        Assert.That(Replay(events).Stops, Is.EqualTo(stops));

    private static Budget Replay(string events)
    {
        var budget = new Budget("db");
        foreach (var text in $"Healthy 1 db.1.a, Healthy 2 db.2.a, {events}".Split(", "))
        {
            var fields = text.Split(' ');
            var what = Enum.Parse<Happening>(fields[0]);
            budget.Apply(new HostEvent(default, int.Parse(fields[1], null), what, fields.ElementAtOrDefault(2) ?? ""));
        }
        return budget;
    }
}
