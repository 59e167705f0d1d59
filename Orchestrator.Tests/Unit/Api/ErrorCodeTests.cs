using Orchestrator.Manager.Api;

namespace Orchestrator.Tests.Unit.Api;

/// <summary>
/// Clients derive exit codes, hints and the steps of <c>stack deploy</c> from these statuses and codes. Scripts for
/// Docker match the phrases, so keep them when rewording an error.
/// </summary>
public sealed class ErrorCodeTests
{
    private const string Port = """ "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080}]} """;

    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task Membership_errors_keep_their_phrases()
    {
        Check(await _host.GetAsync("/nodes"), 503, "not_in_cluster", "not a swarm manager");
        _host.Node.Status = new LocalNodeStatus { Role = LocalNodeRole.Worker };
        Check(await _host.GetAsync("/nodes"), 503, "not_manager", "Worker");
        Check(await _host.PostAsync("/swarm/init", """{"ForceNewCluster":true}"""), 503, "not_manager", "worker");
        await _host.AsManagerAsync();
        var member = await _host.PostAsync("/swarm/init", "{}");
        Check(member, 503, "already_in_cluster", "already part of a swarm");
        Assert.That(member.Message, Does.Not.Contain("--force"));
        Check(await _host.PostAsync("/swarm/leave", ""), 503, "last_manager_cannot_leave", "attempting to leave the swarm", "--force", "last manager");
        var self = FakeNode.Id.Value;
        foreach (var isReachable in (bool[])[true, false])
        {
            _host.Group.Status = FakeGroup.Of(self, FakeGroup.Member(self), FakeGroup.Member("m2"), FakeGroup.Member("m3", isReachable));
            Check(await _host.PostAsync("/swarm/leave", ""), 503, "manager_cannot_leave", "attempting to leave the swarm", "--force");
        }
    }

    [Test]
    public async Task Failed_writes_keep_their_phrases()
    {
        await _host.AsManagerAsync();
        await CreateAsync("web");
        Check(await _host.PostAsync("/services/web/update?version=1", Spec("web")), 500, "version_conflict", "out of sequence");
        _host.Proposer.Failure = new ProposalException(ProposalFailure.NoLeader, "why");
        Check(await CreateAsync("api"), 500, "no_leader", "does not have a leader");
    }

    [Test]
    public async Task Network_errors_keep_their_phrases()
    {
        await _host.AsManagerAsync();
        await _host.PostAsync("/networks/create", """{"Name":"net","Driver":"overlay"}""");
        await CreateAsync("web", Port, network: "net");
        Check(await _host.SendAsync("DELETE", "/networks/host"), 403, "predefined_network", "pre-defined network");
        Check(await _host.SendAsync("DELETE", "/networks/net"), 400, "in_use", "in use by");
        Check(await _host.SendAsync("DELETE", "/networks/ingress"), 400, "in_use", "depends on it");
    }

    [Test]
    public async Task Port_errors_keep_their_phrases()
    {
        await _host.AsManagerAsync();
        Check(await CreateAsync("a", Port, network: "host"), 400, "ingress_unavailable", "mode=ingress");
        Check(await CreateAsync("a", """ "EndpointSpec":{"Mode":"dnsrr","Ports":[{"TargetPort":80}]} """), 400, "ingress_unavailable", "ingress mode");
        Check(await CreateAsync("a", """ "EndpointSpec":{"Ports":[{"TargetPort":1,"PublishedPort":2377}]} """), 400, "in_use", "in use by");
        Check(await CreateAsync("a", """ "EndpointSpec":{"Ports":[{"TargetPort":1,"PublishedPort":4789,"Protocol":"udp"}]} """), 400, "invalid_request");
        await CreateAsync("web", Port);
        var taken = await CreateAsync("api", Port);
        Check(taken, 400, "in_use", "in use by");
        CheckConflict(taken, "web");
    }

    [Test]
    public async Task A_dependency_cycle_keeps_its_phrase()
    {
        await _host.AsManagerAsync();
        await CreateAsync("web", """ "Labels":{"swarmnet.volumes-from":"api"} """);
        var cycle = await CreateAsync("api", """ "Labels":{"swarmnet.volumes-from":"web"} """);
        Assert.That((cycle.Status, (string?)cycle.Json["code"]), Is.EqualTo((400, "dependency_cycle")));
        Assert.That(cycle.Message, Does.Contain("depends on it"));
        CheckConflict(cycle, "web");
    }

    [Test]
    public async Task Secret_errors_keep_their_phrases()
    {
        await _host.AsManagerAsync();
        var id = (await _host.PostAsync("/secrets/create", """{"Name":"key","Data":"YQ=="}""")).Json["ID"];
        Check(await _host.PostAsync("/secrets/key/update?version=1", """{"Name":"key","Data":"Yg=="}"""), 400, "immutable_field", "only updates to Labels");
        await _host.PostAsync("/services/create", $$"""
            {"TaskTemplate":{"ContainerSpec":{"Image":"a","Secrets":[
              {"File":{"Name":"key","UID":"0","GID":"0","Mode":292},"SecretID":"{{id}}","SecretName":"key"}] } } }
            """);
        Check(await _host.SendAsync("DELETE", "/secrets/key"), 400, "in_use", "in use by");
    }

    [Test]
    public async Task Other_errors_have_the_code_of_their_status()
    {
        await _host.AsManagerAsync();
        await CreateAsync("web");
        Check(await CreateAsync("web"), 409, "conflict");
        Check(await _host.GetAsync("/nowhere"), 404, "not_found");
        Check(await _host.PostAsync("/services/create", "{"), 400, "invalid_request");
    }

    private static void Check(Answer response, int status, string code, params string[] phrases)
    {
        Assert.That((response.Status, (string?)response.Json["code"]), Is.EqualTo((status, code)), response.Body);
        foreach (var phrase in phrases)
            Assert.That(response.Message, Does.Contain(phrase));
    }

    private static void CheckConflict(Answer response, string service)
    {
        Assert.That(response.Json["conflictsWith"]!.AsArray().Select(name => (string?)name), Has.Member(service));
        Assert.That(response.Message, Does.Contain(service));
    }

    private Task<Answer> CreateAsync(string name, string? member = null, string? network = null) =>
        _host.PostAsync("/services/create", Spec(name, member, network));

    private static string Spec(string name, string? member = null, string? network = null)
    {
        var networks = network is null ? "" : $$"""{"Target":"{{network}}"}""";
        var rest = member is null ? "" : $",{member}";
        return $$"""{"Name":"{{name}}","TaskTemplate":{"ContainerSpec":{"Image":"a"},"Networks":[{{networks}}]} {{rest}} }""";
    }
}
