using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Gateway;

namespace Orchestrator.Tests.Unit.Nodes;

/// <summary>The changes that wait for an outdated node, and the commands that report such a node.</summary>
internal sealed class OutdatedNodeCommandTests : RouteFixture
{
    private const string Refusal = "must wait, because node old runs swarmnet 0.6.0";

    [TestCase("--network back --allow-from api")]
    [TestCase("--domain a.test --domain-allow-ip 192.0.2.0/24")]
    [TestCase("--domain a.test --domain-basic-auth users")]
    [TestCase("--domain a.test --domain-forward-auth http://sso")]
    public async Task A_new_access_rule_is_refused(string flags)
    {
        await SucceedAsync("network create back");
        await CreateSecretAsync("users", Passwords);
        await AddOutdatedNodeAsync();

        Assert.That(await RefusalAsync(Create("web", flags), exitCode: 5), Does.Contain(Refusal));
        Assert.That(Host.State.Services, Is.Empty);
    }

    [Test]
    public async Task A_new_access_rule_of_one_route_is_refused()
    {
        await SucceedAsync(Create("web", "--domain a.test"));
        await AddOutdatedNodeAsync();

        var outcome = await CliRun.RunAsync(
            ["-H", Address, "service", "update", "-d", "--domain-option-add", "/admin allow-ip=192.0.2.0/24", "web"]);

        Assert.That(outcome.Error, Does.Contain(Refusal));
    }

    [Test]
    public async Task Stored_rules_and_other_settings_are_accepted()
    {
        await SucceedAsync(Create("web", "--domain a.test --domain-allow-ip 192.0.2.0/24"));
        await AddOutdatedNodeAsync();

        await SucceedAsync(Update("web", "--env-add A=1 --domain-add b.test --domain-compress"));

        Assert.That(Host.State.ServiceNamed("web")!.Revision, Is.EqualTo(2));
    }

    [Test]
    public async Task A_node_that_is_down_or_outside_the_gateway_blocks_no_rule_of_a_domain([Values] bool isDown)
    {
        if (!isDown)
            await SucceedAsync("gateway update --constraint-add node.role==manager");
        await AddOutdatedNodeAsync(isDown ? NodeState.Down : NodeState.Ready);

        await SucceedAsync(Create("web", "--domain a.test --domain-allow-ip 192.0.2.0/24"));

        Assert.That(Host.State.ServiceNamed("web"), Is.Not.Null);
    }

    [Test]
    public async Task A_drain_that_moves_volumes_is_refused_before_it_begins()
    {
        await AddOutdatedNodeAsync();

        Assert.That(await RefusalAsync("node drain --move-volumes old", exitCode: 5), Does.Contain(Refusal));
        Assert.That(Host.State.Nodes["old"].Spec.Availability, Is.EqualTo(Availability.Active));
    }

    [Test]
    public async Task Sharing_a_network_is_refused()
    {
        await SucceedAsync("network create back");
        await SucceedAsync("namespace create blue");
        await AddOutdatedNodeAsync();

        var answer = await Host.PostAsync("/swarmnet/v1/networks/back/share?namespace=blue", "");

        Assert.That((answer.Status, (string?)answer.Json["code"]), Is.EqualTo((503, "upgrade_required")));
        Assert.That(answer.Message, Does.Contain(Refusal));
    }

    [Test]
    public async Task A_CA_rotation_is_refused_even_while_the_node_is_down([Values(NodeState.Ready, NodeState.Down)] NodeState state)
    {
        await AddOutdatedNodeAsync(state);

        Assert.That(await RefusalAsync("ca --rotate", exitCode: 5), Does.Contain(Refusal));
        Assert.That(Host.State.Cluster!.Rotation, Is.Null);
    }

    [Test]
    public async Task The_problem_and_the_explanation_name_the_version_and_the_fix()
    {
        await AddOutdatedNodeAsync();
        Host.Node.Facts = new HostDiagnostics { Disk = new DiskDiagnostics { Directory = "/data", Flush = TimeSpan.Zero }, Engine = new EngineDiagnostics() };
        var service = await RunAsync(Create("web", "--dry-run --constraint node.hostname==old"));

        Assert.That(service.Out, Does.Contain("swarmnet is outdated on 1 node"));
        Assert.That(
            (await Host.GetAsync("/swarmnet/v1/problems")).Body,
            Does.Contain("node old runs swarmnet 0.6.0, which is outdated").And.Contain("install this version of swarmnet on that host"));
        Assert.That((await RunAsync("doctor")).Out, Does.Contain("node old runs swarmnet 0.6.0, which is outdated"));
    }

    private Task AddOutdatedNodeAsync(NodeState state = NodeState.Ready)
    {
        var node = ControlPlane.Outdated(ApiHost.SampleNode("old", "old"));
        return Host.ApplyAsync(Change.Create(node with { Status = node.Status with { State = state } }));
    }
}
