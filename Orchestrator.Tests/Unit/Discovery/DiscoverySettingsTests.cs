using Orchestrator.Executable.Configuration;

namespace Orchestrator.Tests.Unit.Discovery;

public sealed class DiscoverySettingsTests
{
    [TestCase("nodes://192.0.2.[8:10]:2377", "192.0.2.8:2377 192.0.2.9:2377 192.0.2.10:2377")]
    [TestCase("nodes://192.0.2.1, M1.test:7,192.0.2.1:2377", "192.0.2.1:2377 m1.test:7")]
    [TestCase("nodes://m[09:10].test:[1:2]", "m09.test:1 m09.test:2 m10.test:1 m10.test:2")]
    [TestCase("nodes://[2001:db8::[1:2]]:7,2001:db8::3,[::1]", "[2001:db8::1]:7 [2001:db8::2]:7 [2001:db8::3]:2377 [::1]:2377")]
    [TestCase("dns://managers.test", "managers.test:2377")]
    [TestCase("etcd://a.test,b.test:1/x", "a.test:2379 b.test:1")]
    [TestCase("consul://a.test", "a.test:8500")]
    public void Addresses_are_expanded_and_get_the_default_port(string url, string expected) =>
        Assert.That(string.Join(' ', Read(url).Discovery!.Addresses), Is.EqualTo(expected));

    [TestCase("etcd://a.test", "swarmnet")]
    [TestCase("etcd://a.test/", "swarmnet")]
    [TestCase("consul://a.test/teams/blue/", "teams/blue")]
    [TestCase("file:///etc/managers", "/etc/managers")]
    [TestCase("dns+srv://_swarmnet._tcp.example.com", "_swarmnet._tcp.example.com")]
    public void The_location_is_the_prefix_the_path_or_the_name(string url, string expected) =>
        Assert.That(Read(url).Discovery!.Location, Is.EqualTo(expected));

    [TestCase("192.0.2.1", "", "expected a URL")]
    [TestCase("nodes://", "", "expected a URL")]
    [TestCase("../x://a", "", "expected a URL")]
    [TestCase("nodes://192.0.2.[9:1]", "", "ascending")]
    [TestCase("nodes://192.0.2.[250:256]", "", "expected HOST")]
    [TestCase("nodes://192.0.2.[01:09]", "", "expected HOST")]
    [TestCase("nodes://10.1", "", "expected HOST")]
    [TestCase("nodes://0.0.0.0", "", "expected HOST")]
    [TestCase("nodes://a.test:0", "", "port from 1")]
    [TestCase("nodes://a.test,", "", "expected HOST")]
    [TestCase("nodes://m[0:999999999].test", "", "at most 1024")]
    [TestCase("nodes://10.0.[0:255].[0:255]", "", "at most 1024")]
    [TestCase("nodes://a[1:600].test,b[1:600].test", "", "at most 1024")]
    [TestCase("file://managers", "", "absolute path")]
    [TestCase("dns://192.0.2.1", "", "one DNS name")]
    [TestCase("dns+srv://a.test:1", "", "without a port")]
    [TestCase("etcd://a.test,etcd://b.test", "", "one URL")]
    [TestCase("etcd://root:hunter2@a.test", "", "must not contain credentials")]
    [TestCase("consul://a.test/x?token=hunter2", "", "key prefix")]
    [TestCase("consul://a.test?token=hunter2", "", "query")]
    [TestCase("consul://a.test/x/../y", "", "key prefix")]
    [TestCase("etcd://e[1:9].test", "", "at most 8")]
    [TestCase("nodes://a.test", "ttl=30s", "no option 'ttl'")]
    [TestCase("etcd://a.test", "password=hunter2", "its options are")]
    [TestCase("etcd://a.test", "hunter2", "NAME=VALUE")]
    [TestCase("etcd://a.test", "username=root", "must be set together")]
    [TestCase("consul://a.test", "token-file=hunter2", "absolute path")]
    [TestCase("consul://a.test", "ttl=9s", "from 10s to 1h")]
    [TestCase("consul://a.test", "ttl=10s ttl=20s", "twice")]
    [TestCase("consul://a.test", "tls=false ca-file=/ca.pem", "conflicts")]
    [TestCase("dns://a.test", "server=ns.test", "IP or IP:PORT")]
    public void An_invalid_setting_is_rejected_without_showing_a_credential(string url, string options, string message) =>
        Assert.That(() => Read(url, options), Throws.TypeOf<OptionException>()
            .With.Message.Contains(message).And.Message.StartsWith("--discovery").And.Message.Not.Contains("hunter2"));

    [Test]
    public void A_plugin_gets_every_option_except_the_ttl()
    {
        var settings = Read("zk://a.test,b.test/x", "ttl=1m anything=a=b").Discovery!;
        Assert.That((settings.Scheme, settings.Ttl), Is.EqualTo(("zk", TimeSpan.FromMinutes(1))));
        Assert.That(settings.Options, Is.EqualTo(new Dictionary<string, string> { ["anything"] = "a=b" }));
    }

    [Test]
    public void The_commas_of_a_URL_survive_the_environment() =>
        Assert.That(FromEnvironment(new() { ["SWARMNET_DISCOVERY"] = "etcd://a.test,b.test/x" }).Discovery!.Url,
            Is.EqualTo("etcd://a.test,b.test/x"));

    [TestCase("SWARMNET_JOIN_TOKEN_FILE", "/token", "requires --discovery")]
    [TestCase("SWARMNET_DISCOVERY_OPTS", "ttl=10s", "requires --discovery")]
    [TestCase("SWARMNET_JOIN_TOKEN_FILE", "SWMTKN-1-hunter2", "not the token itself")]
    public void A_setting_that_could_have_no_effect_is_rejected(string name, string value, string message) =>
        Assert.That(() => FromEnvironment(new() { [name] = value }),
            Throws.TypeOf<OptionException>().With.Message.Contains(message).And.Message.Not.Contains("hunter2"));

    internal static DaemonOptions Read(string url, string options = "") => DaemonOptions.From(
        new OptionSources(
            new Dictionary<string, string[]>
            {
                ["discovery"] = [url], ["discovery-opts"] = options.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            },
            _ => null, new Dictionary<string, string[]>()),
        "host");

    private static DaemonOptions FromEnvironment(Dictionary<string, string> variables) => DaemonOptions.From(
        new OptionSources(new Dictionary<string, string[]>(), variables.GetValueOrDefault, new Dictionary<string, string[]>()), "host");
}
