using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class InsecureRegistriesTests
{
    private static readonly InsecureRegistries Named = new("registry.local:5000", "Other.local", "10.0.0.0/8", "fd00::/8");

    [TestCase("localhost", true)]
    [TestCase("127.0.0.1", true)]
    [TestCase("[::1]", true)]
    [TestCase("registry.local", true)]
    [TestCase("other.local", true)]
    [TestCase("10.1.2.3", true)]
    [TestCase("[fd00::5]", true)]
    [TestCase("11.1.2.3", false)]
    [TestCase("docker.io", false)]
    [TestCase("localhost.example.com", false)]
    public void Loopback_and_listed_hosts_are_insecure_registries(string host, bool may) =>
        Assert.That(Named.Contains(host), Is.EqualTo(may));

    [Test]
    public void By_default_only_loopback_is_an_insecure_registry() =>
        Assert.That((new InsecureRegistries().Contains("10.1.2.3"), new InsecureRegistries().Contains("127.0.0.1")), Is.EqualTo((false, true)));
}
