using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Autoscaling;

public sealed class AutoscaleSyntaxTests
{
    [Test]
    public void Every_key_is_read()
    {
        var policy = AutoscaleSyntax.Parse(
            " min=2, max=20,cpu=70%,memory=300Mi,rps=0.5,query=7,predict=true,tolerance=5%,down-tolerance=20%,\r\n"
            + "up-window=10s,down-window=1m,up-rate=2/30s,up-rate=50%/1m,up-select=min,down-select=disabled").Value!;

        Assert.That((policy.Min, policy.Max, policy.Predicts), Is.EqualTo((2, 20, true)));
        Assert.That(policy.Targets.Select(target => (target.Metric, target.Value, target.IsPercent)), Is.EqualTo(new[]
        {
            (AutoscaleMetric.Cpu, 70, true), (AutoscaleMetric.Memory, 300 << 20, false), (AutoscaleMetric.Requests, 0.5, false),
            (AutoscaleMetric.Query, 7, false),
        }));
        Assert.That((policy.Up.Window.TotalSeconds, policy.Up.Tolerance, policy.Up.Select), Is.EqualTo((10, 0.05, RateSelection.Min)));
        Assert.That((policy.Down.Window.TotalSeconds, policy.Down.Tolerance, policy.Down.Select), Is.EqualTo((60, 0.2, RateSelection.Disabled)));
        Assert.That(policy.Up.Rates.Select(rate => $"{rate.Amount} {rate.IsPercent} {rate.Period.TotalSeconds}"), Is.EqualTo(["2 False 30", "50 True 60"]));
    }

    [TestCase("", "a maximum")]
    [TestCase("true", "KEY=VALUE")]
    [TestCase("max=5", "a target")]
    [TestCase("max=0,cpu=1", "max to be")]
    [TestCase("max=99999999999,cpu=1", "max to be")]
    [TestCase("min=-1,max=5,cpu=1", "min to be an integer")]
    [TestCase("min=6,max=5,cpu=1", "at most max")]
    [TestCase("max=5,mem=1G", "instead of 'mem'")]
    [TestCase("max=5,cpu=1,cpu=2", "at most once")]
    [TestCase("max=5,cpu=0%", "cpu to be")]
    [TestCase("max=5,cpu=NaN", "cpu to be")]
    [TestCase("max=5,cpu=500m", "cpu to be")]
    [TestCase("max=5,memory=80", "memory to be")]
    [TestCase("max=5,rps=10%", "rps to be")]
    [TestCase("max=5,query=1,query-value=1", "either")]
    [TestCase("max=5,query=1,predict=true", "history")]
    [TestCase("max=5,cpu=1,down-window=2h", "up to 1h")]
    [TestCase("max=5,cpu=1,up-rate=4", "up-rate to be")]
    [TestCase("max=5,cpu=1,tolerance=0.1", "percentage")]
    public void An_invalid_policy_says_what_is_expected(string text, string expected) =>
        Assert.That(AutoscaleSyntax.Parse(text).Expected, Does.Contain(expected));

    [Test]
    public void Random_text_gives_a_valid_policy_or_an_error()
    {
        string[] parts = ["0", "1", "9", "99999999999999999999999999999999", ".", "-", "%", "/", "s", "h", "M", "i", "=", "e", " ", "\0", "∞", "true"];
        var (random, valid) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            var value = string.Concat(random.GetItems(parts, random.Next(5)));
            var (policy, expected) = AutoscaleSyntax.Parse($"max=9,rps=1,{AutoscaleSyntax.Keys[random.Next(AutoscaleSyntax.Keys.Length)]}={value}");
            valid += expected is null ? 1 : 0;
            Assert.That(expected is not null || (policy!.Min <= policy.Max && policy.Targets.All(one => one.Value > 0 && double.IsFinite(one.Value))), value);
        }
        Assert.That(valid, Is.Positive);
    }
}
