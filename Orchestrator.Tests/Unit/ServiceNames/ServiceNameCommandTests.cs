using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.ServiceNames;

/// <summary>Service names through the CLI and a real API.</summary>
public sealed class ServiceNameCommandTests
{
    private const string Create = "service-name create shop --network back";
    private const string CreateService = "service create -d --no-resolve-image --name";

    private ApiHost _host = null!;

    private ServiceNameRecord? Shop => _host.State.Named(StoredKinds.ServiceNames, "shop");

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await SucceedAsync("network create -d overlay back");
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task A_name_is_listed_shown_with_its_service_and_keeps_its_address_through_updates()
    {
        await SucceedAsync($"{CreateService} blue --network back app");
        Assert.That((await SucceedAsync($"{Create} --service blue --port http=80:8080 --label tier=web")).Error, Is.Empty);
        var address = Shop!.Address!;
        Assert.That((await SucceedAsync("service inspect --pretty blue")).Out, Does.Contain($"shop ({address.Address}, http=80:8080/tcp)"));

        var update = await SucceedAsync("service-name update shop --service-add green --service-rm blue --port-add 80:81 --port-add 53/udp");
        Assert.That(update.Error, Does.Contain("there is no service green"));
        Assert.That(Shop!.Address, Is.EqualTo(address));
        Assert.That((await SucceedAsync("service-name ls --filter label=tier=web --format {{.Ports}};{{.Services}}")).Out.Trim(),
            Is.EqualTo("80:81/tcp, 53/udp;green"));
        Assert.That((await SucceedAsync("service-name ls -q --filter service=blue")).Out, Is.Empty);
        Assert.That((await SucceedAsync("service-name inspect --pretty shop")).Out, Does.Contain("shop.default.svc.cluster.local"));

        await SucceedAsync("service-name update shop --headless");
        Assert.That(_host.State.IndexEntries.Keys, Does.Not.Contain(IndexKey.Address(address.Network, address.Address)));
        await SucceedAsync("service-name update shop --headless=false");
        Assert.That(Shop!.Address, Is.Not.Null);
    }

    [Test]
    public async Task The_returned_spec_changes_nothing_and_an_old_version_is_refused()
    {
        await SucceedAsync($"{Create} --service web --port 80");
        var (spec, version) = ((await _host.GetAsync("/swarmnet/v1/service-names/shop")).Json["Spec"]!, Shop!.Meta.Version);
        Assert.That((string?)spec["Network"], Is.EqualTo("back"));
        Assert.That((await _host.PostAsync($"/swarmnet/v1/service-names/shop/update?version={version}", spec.ToJsonString())).Status, Is.EqualTo(200));
        Assert.That(Shop!.Meta.Version, Is.EqualTo(version));
        Assert.That((await _host.PostAsync($"/swarmnet/v1/service-names/shop/update?version={version - 1}", spec.ToJsonString())).Message,
            Is.EqualTo("update out of sequence"));
    }

    [TestCase("--port 80 --port 80:81", "80/tcp is listed twice")]
    [TestCase("--port 80:0", "ports from 1 to 65535")]
    [TestCase("--port 80/icmp", "is not [NAME=]PORT")]
    [TestCase("--dns-name a.b", "DnsName: 'a.b' is not a valid name")]
    [TestCase("--service web --service WEB", "web is listed twice")]
    [TestCase("--external-name db.example.com --service web", "cannot have services")]
    [TestCase("--external-name 192.0.2.1", "is not a host name")]
    [TestCase("--headless --balance source", "no load balancing")]
    public async Task An_invalid_name_is_refused(string flags, string error)
    {
        Assert.That((await RunAsync($"{Create} {flags}")).Error, Does.Contain(error));
        Assert.That(Shop, Is.Null);
    }

    [TestCase("--headless")]
    [TestCase("--port 80")]
    public async Task A_name_keeps_its_network_in_use(string flags)
    {
        await SucceedAsync($"{Create} {flags}");
        Assert.That((await RunAsync("network rm back")).Error, Does.Contain("in use by service name shop"));
        await SucceedAsync("service-name rm shop");
        await SucceedAsync("network rm back");
    }

    [Test]
    public async Task A_namespace_has_its_own_names_on_a_shared_network()
    {
        await _host.CreateNamespaceAsync("blue");
        Assert.That((await RunAsync($"{Create} --namespace blue")).Error, Does.Contain("network back not found"));
        await SucceedAsync("network share back blue");
        await SucceedAsync($"{Create} --namespace blue");
        Assert.That((await SucceedAsync("service-name ls -q")).Out, Is.Empty);
        await SucceedAsync(Create);
        Assert.That((await RunAsync("network unshare back blue")).Error, Does.Contain("service name shop of namespace blue"));
    }

    [Test]
    public async Task A_name_warns_about_an_outdated_node()
    {
        await SucceedAsync(Create);
        await _host.ApplyAsync(Change.Update(ControlPlane.Outdated(_host.State.Node(FakeNode.Id)!)));

        Assert.That((await SucceedAsync("service-name update shop --port-add 80")).Error, Does.Contain("node manager1 may not resolve the name"));
    }

    [TestCase("--ordered --mode global", "requires mode replicated")]
    [TestCase("--subdomain a.b", "label swarmnet.subdomain: expected")]
    public async Task An_invalid_identity_option_is_refused(string flags, string error) =>
        Assert.That((await RunAsync($"{CreateService} db {flags} app")).Error, Does.Contain(error));

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. line.Split(' ')]);

    private async Task<CliOutcome> SucceedAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome;
    }
}
