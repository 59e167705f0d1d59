using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

internal sealed class CutoffTests
{
    private const string Create = "service create -d --no-resolve-image --name";
    private const string Update = "service update -d --no-resolve-image";
    private const string Auth = "--domain site.test --domain-forward-auth http://sso:80/ok";
    private const string Waits = "--network login --depends-on sso";
    private const string Shares = "--volumes-from sso";

    private CommandCluster _shop = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.SucceedAsync("network create login");
        await _shop.SucceedAsync($"{Create} sso --network name=login,alias=auth --http-port 80 --mount dst=/keys app");
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase(Auth, $"{Update} --allow-from-add none sso", "does not accept this caller")]
    [TestCase(Auth, $"{Update} --label-rm swarmnet.http.port --network-rm login sso", "cannot reach service sso")]
    [TestCase(Auth, $"{Update} --label-add swarmnet.http.port=81 sso", "replaced port 80")]
    [TestCase(Auth, $"{Update} --constraint-add node.id==typo sso", "no node meets")]
    [TestCase(Auth, "service scale -d sso=0", "0 replicas")]
    [TestCase(Auth, $"{Update} --dry-run --replicas 0 sso", "0 replicas")]
    [TestCase(Waits, $"{Update} --allow-from-add none sso", "--allow-from of sso")]
    [TestCase(Waits, $"{Update} --network-rm login wiki", "share no network")]
    [TestCase(Waits, $"{Update} --network-rm login --network-add login sso", "alias auth")]
    [TestCase(Waits, "service rm sso", "no longer exists")]
    [TestCase("--depends-on sso", "service scale -d sso=0", "0 replicas")]
    [TestCase(Shares, $"{Update} --mount-rm /keys sso", "no longer mounts /keys")]
    [TestCase(Shares, "service rm sso", "no longer exists")]
    public async Task A_change_that_cuts_a_dependent_off_names_it(string reference, string command, string reason)
    {
        await _shop.SucceedAsync($"{Create} wiki {reference} app");
        Assert.That(await _shop.SucceedAsync(command), Does.Match($"Warning: service wiki can no longer .*{reason}"));
    }

    [TestCase(Auth, $"{Update} --allow-from-add wiki sso")]
    [TestCase(Auth, "service scale -d sso=2")]
    [TestCase(Waits, $"{Update} --allow-from-add wiki:80 sso")]
    [TestCase(Waits, "service scale -d wiki=0 sso=0")]
    [TestCase(Waits, "service rm wiki sso")]
    [TestCase(Shares, $"{Update} --allow-from-add none sso")]
    public async Task A_harmless_change_gets_no_warning(string reference, string command)
    {
        await _shop.SucceedAsync($"{Create} wiki {reference} app");
        Assert.That(await _shop.SucceedAsync(command), Does.Not.Contain("can no longer"));
    }

    [Test]
    public async Task A_rollback_warns_too()
    {
        await _shop.SucceedAsync("service scale -d sso=0 sso=1");
        await _shop.SucceedAsync($"{Create} wiki {Auth} app");
        Assert.That(await _shop.SucceedAsync("service rollback -d sso"), Does.Contain("service wiki can no longer"));
    }

    [TestCase("default", "services of other namespaces can")]
    [TestCase(Namespaces.All, "service blue/wiki can")]
    public async Task A_dependent_of_another_namespace_is_named_only_for_a_caller_who_may_read_it(string granted, string start)
    {
        await _shop.SucceedAsync("namespace create blue");
        await _shop.SucceedAsync("network share login blue");
        await _shop.SucceedAsync($"-n blue {Create} wiki --network login --domain site.test --domain-forward-auth http://sso.default.swarmnet.internal app");
        var state = _shop.Cluster.State.In("");
        var sso = state.ServiceNamed("sso")!;
        var cutoffs = BrokenReferences.Of(state, [Change.Update(sso with { Spec = sso.Spec with { Mode = new() { Replicas = 0 } } })]);
        Assert.That(BrokenReferenceWarnings.Of(new Caller("ann", [new Grant(AccessRole.Admin, granted)]), cutoffs).Single(), Does.StartWith(start));
    }
}
