namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The consistency checker for other products detects real anomalies and no false ones.</summary>
internal sealed class RoundVerdictTests
{
    private readonly History _history = new("peer");

    [SetUp]
    public void Write()
    {
        foreach (var (key, outcome) in (KeyValuePair<string, WriteOutcome>[])
        [
            new("peer-1", WriteOutcome.Acknowledged), new("peer-2", WriteOutcome.Acknowledged),
            new("peer-3", WriteOutcome.Unknown), new("peer-4", WriteOutcome.Refused),
        ])
        {
            _history.Services.Try(key);
            _history.Services.Created(key, outcome);
        }
    }

    [TestCase("peer-1 peer-2")]
    [TestCase("peer-1 peer-2 peer-3")]
    public void Acknowledged_writes_suffice_and_writes_of_unknown_outcome_may_exist(string keys) =>
        Assert.That(Judge(keys, keys, keys), Has.Property("IsClean").True);

    [Test]
    public void A_write_that_is_lost_everywhere_is_noticed()
    {
        var verdict = Judge("peer-1", "peer-1", "peer-1");
        Assert.That(verdict, Has.Property("IsClean").False.And.Property("Differs").False);
        Assert.That(verdict.Lost, Has.Length.EqualTo(3).And.All.Contains("peer-2 was acknowledged, but is lost"));
    }

    [Test]
    public void A_write_that_one_member_lacks_is_noticed()
    {
        var verdict = Judge("peer-1 peer-2", "peer-1 peer-2", "peer-1");
        Assert.That(verdict.Lost, Is.EqualTo((string[])["m2: peer-2 was acknowledged, but is lost"]));
        Assert.That(verdict.Differs);
    }

    [Test]
    public void States_that_differ_in_unacknowledged_writes_are_detected()
    {
        var verdict = Judge("peer-1 peer-2 peer-3", "peer-1 peer-2", "peer-1 peer-2");
        Assert.That(verdict, Has.Property("Differs").True.And.Property("Lost").Empty.And.Property("IsClean").False);
    }

    [Test]
    public void An_unresponsive_member_is_reported_separately()
    {
        var verdict = Judge("peer-1 peer-2", "peer-1 peer-2", null);
        Assert.That(verdict.Absence, Is.EqualTo("1 of 3 members do not answer"));
        Assert.That(verdict, Has.Property("Differs").False.And.Property("Lost").Empty.And.Property("IsClean").False);
        Assert.That($"{new RoundTally("kill", [verdict, Judge("peer-1", "peer-1", "peer-1 peer-2")])}", Is.EqualTo(
            "kill: 2 rounds, 1 lost acknowledged writes, 1 ended with states that differ, 1 did not come back"));
    }

    private RoundVerdict Judge(params string?[] members) => RoundVerdict.Of(
        _history, [.. members.Select(keys => keys is null ? null : new ManagerReading(keys, [.. keys.Split(' ')]))]);
}
