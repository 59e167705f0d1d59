namespace Orchestrator.Tests.Unit.Networks;

public sealed class PortSetTests
{
    [TestCase("", ExpectedResult = "")]
    [TestCase("53/udp, 81,80/tcp,70-80", ExpectedResult = "70-81/tcp,53/udp")]
    [TestCase("65535,1/udp", ExpectedResult = "65535/tcp,1/udp")]
    [TestCase("0", ExpectedResult = null)]
    [TestCase("65536", ExpectedResult = null)]
    [TestCase("90-80", ExpectedResult = null)]
    [TestCase("80/icmp", ExpectedResult = null)]
    public string? Text_is_normalized_or_refused(string text) => PortSet.Parse(text)?.ToString();

    [Test]
    public void Operations_keep_the_protocols_apart()
    {
        var (left, right) = (PortSet.Parse("10-20,10-20/udp")!, PortSet.Parse("15,20-30")!);
        Assert.That($"{left.Union(right)}", Is.EqualTo("10-30/tcp,10-20/udp"));
        Assert.That($"{left.Intersect(right)}", Is.EqualTo("15/tcp,20/tcp"));
        Assert.That($"{left.Except(right)}", Is.EqualTo("10-14/tcp,16-19/tcp,10-20/udp"));
    }
}
