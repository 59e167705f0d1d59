using System.Text.Json;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Tests.Unit.Certificates;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

public sealed class DeploymentPlanTests
{
    private const string Route = "/swarmnet/v1/deployments/plan";
    private const string Plan = "/swarmnet/v1/stacks/shop/plan";
    private const string Site = "deploy: { labels: { swarmnet.domain: a.test } }";

    private DeploymentRig _rig = null!;

    [SetUp]
    public async Task StartAsync() => _rig = await DeploymentRig.StartAsync("""{"Tasks":6}""");

    [TearDown]
    public async Task StopAsync() => await _rig.DisposeAsync();

    [TestCase("ports: ['8000:80']")]
    [TestCase("deploy: { replicas: 4 }")]
    [TestCase("volumes: ['data:/data']")]
    public async Task Only_the_service_that_holds_a_needed_resource_is_pruned_early(string resource)
    {
        await _rig.OkAsync(Deploy, Compose("a:", $"old: {resource}", "z:") + "volumes: { data: {} }");
        var lines = await _rig.OkAsync(Deploy, Compose($"new: {resource}") + "volumes: { data: {} }");
        Assert.That(lines[..2], Is.EqualTo((string[])["Removing service shop_old", "Creating service shop_new"]));
        Assert.That(lines[2..], Is.EquivalentTo((string[])["Removing service shop_a", "Removing service shop_z"]));
    }

    [Test]
    public async Task A_renamed_site_is_pruned_only_after_its_successor_is_ready()
    {
        await _rig.OkAsync(Deploy, Compose($"old: {Site}"));
        await _rig.OkAsync(Deploy, Compose($"new: {Site}"));
        Assert.That(_rig.Host.State.Services, Has.Count.EqualTo(2));
        await _rig.Host.CompleteDeploymentsAsync();
        Assert.That(_rig.Host.State.Services.Values.Single().Spec.Name, Is.EqualTo("shop_new"));
    }

    [Test]
    public async Task A_service_that_changes_between_planning_and_commit_is_compared_again()
    {
        await _rig.OkAsync(Deploy, Compose("web:"));
        var stored = _rig.Host.State.Services.Values.Single();
        var forced = stored.Spec with { Template = stored.Spec.Template with { ForceUpdate = 5 } };
        _rig.Host.Proposer.Meanwhile = () => Transaction.Of(Change.Update(stored with { Spec = forced }));
        await _rig.OkAsync(Deploy, Compose("web: deploy: { replicas: 2 }"));
        var web = _rig.Host.State.In("blue").ServiceNamed("shop_web")!;
        Assert.That((web.Spec.Template.ForceUpdate, web.Spec.Mode.Replicas), Is.EqualTo((5, 2)));
    }

    [Test]
    public async Task A_service_grows_after_another_has_shrunk_and_pruning_is_last()
    {
        await _rig.OkAsync(Deploy, Compose("a:", "b: deploy: { replicas: 4 }", "old:"));
        Assert.That(await _rig.OkAsync(Deploy, Compose("a: deploy: { replicas: 4 }", "b:")),
            Is.EqualTo((string[])["Updating service shop_b", "Updating service shop_a", "Removing service shop_old"]));
    }

    [Test]
    public async Task A_deployment_may_have_labels_that_need_new_objects()
    {
        await _rig.OkAsync(Deploy, Compose($"old: {Site}", "api: deploy: { labels: { swarmnet.http.port: '80' } }"));
        var file = Compose("new: deploy: { labels: { swarmnet.domain: a.test, swarmnet.domain.certificate: pem } }")
            + $"secrets: {{ pem: {{ content: \"{TestAuthority.Bundle("a.test").ReplaceLineEndings("\\n")}\" }} }}";
        Assert.That(await _rig.OkAsync(Deploy, file), Has.Member("Creating service shop_new"));
        await _rig.Host.CompleteDeploymentsAsync();
        await _rig.OkAsync(Diff, file);
    }

    [Test]
    public async Task A_role_that_may_only_plan_still_sees_the_differences()
    {
        await _rig.Host.CreateRoleAsync("review", "plan:service");
        _rig.User = await _rig.Host.CreateUserAsync("ann", "viewer:blue", "review:blue");
        var outcome = await _rig.RunAsync(Diff, Compose("web:"));
        Assert.That(outcome.Out, Does.Contain("+ service shop_web"), outcome.Error);
        Assert.That(outcome.Error, Does.Contain("your roles do not allow this deployment"));
    }

    [Test]
    public async Task A_global_service_counts_against_the_quota_only_on_eligible_nodes()
    {
        await _rig.Host.ApplyAsync(Change.Create(ApiHost.SampleNode("node2", "node2")));
        await _rig.OkAsync(Deploy, Stack("node.hostname==node2"));
        await _rig.OkAsync(Deploy, Stack("node.hostname==manager1"));
        Assert.That((await _rig.RunAsync(Deploy, Stack(""))).Error, Does.Contain("6 of 6 tasks in use, 1 more requested"));

        static string Stack(string constraint) =>
            Compose("a: deploy: { replicas: 5 }", $"b: deploy: {{ mode: global, placement: {{ constraints: [{constraint}] }} }}");
    }

    [TestCase("""{"Action":"remove service","Namespace":"default","Name":"web","Optional":true}""", 403)]
    [TestCase("""{"Action":"remove service","Name":"web"}""", 404)]
    [TestCase("""{"Action":"remove service"}""", 400)]
    public async Task Each_removal_is_checked_as_on_its_own_route(string request, int status)
    {
        await _rig.Host.CreateServiceAsync("web");
        var user = await _rig.Host.CreateUserAsync("ann", "deployer:blue");
        var result = Expect(200, await user.PostAsync(Route, $$"""{"Requests":[{{request}}]}""")).Json["Results"]![0]!;
        Assert.That((int?)result["Status"], Is.EqualTo(status));
    }

    [Test]
    public async Task The_removal_check_of_the_previous_client_changes_nothing()
    {
        await _rig.Host.CreateServiceAsync("web");
        var before = _rig.Host.State;
        var response = await _rig.Host.PostAsync(Route, $$"""
            {"Requests":[{"Action":"remove service","Name":"{{before.ServiceNamed("web")!.Id}}","Phase":"prune","Optional":true,
             "Force":false,"Unchanged":false}],"ListsUnappliedKeys":false,"Placement":false,"ShowValues":false}
            """);
        Assert.That(response.Body.Trim(), Is.EqualTo("""{"Order":[0],"Results":[{}]}"""));
        Assert.That(_rig.Host.State, Is.SameAs(before));
    }

    [TestCase("null"), TestCase("""{"Action":"create service"}"""), TestCase("""{"Action":"remove service","Namespace":"*"}""")]
    public async Task A_malformed_removal_is_rejected(string request) =>
        Expect(400, await _rig.Host.PostAsync(Route, $$"""{"Requests":[{{request}}]}"""));

    [TestCase("node", "manager1"), TestCase("secret", "")]
    public async Task A_removal_needs_a_known_kind_and_a_name(string kind, string name) => Expect(
        400, await _rig.Host.PostAsync(Plan, $$"""{"Namespaces":[{"Removals":[{"Kind":"{{kind}}","Name":"{{name}}"}]}]}"""));

    [Test]
    public async Task An_object_has_the_size_limit_of_its_own_route() => Expect(413, await _rig.Host.PostAsync(Plan, $$"""
        {"ResolveImages":"never","Namespaces":[{"Services":[{"Spec":{"Name":"web",
         "TaskTemplate":{"ContainerSpec":{"Image":"app","Args":["{{new string('a', 5_000_000)}}"]} } } }]}]}
        """));

    [Test]
    public void Completing_a_copy_of_a_body_leaves_the_original_for_the_next_run()
    {
        const string sent = """
            {"TaskTemplate":{"ContainerSpec":{"Image":"app","Privileges":{"CredentialSpec":null},"Secrets":[{"SecretID":"s","SecretName":"s","File":{"Name":"s"}}]}},
            "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":80,"PublishMode":"host"}]}}
            """;
        const string stored = """
            {"TaskTemplate":{"ContainerSpec":{"Image":"app","Privileges":{"NoNewPrivileges":true},"Secrets":[{"SecretID":"s","SecretName":"s","File":{"Name":"s"},"Follow":false}]},
            "Pod":{"Containers":[{"Name":"side","Kind":"sidecar","ContainerSpec":{"Image":"app"}}]}},
            "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":80,"PublishMode":"host","HostIp":"127.0.0.1"}]}}
            """;
        var type = WireJson.Default.ServiceSpecDto;
        var body = JsonSerializer.Deserialize(sent, type)!;
        var (before, copy) = (JsonSerializer.Serialize(body, type), OmittedFields.CopyOf(body));
        OmittedFields.Restore(copy, ServiceSpecMapper.FromDto(JsonSerializer.Deserialize(stored, type)!));
        Assert.That(JsonSerializer.Serialize(copy, type), Does.Contain("side").And.Contain("127.0.0.1").And.Contain("Follow").And.Contain("NoNewPrivileges"));
        Assert.That(JsonSerializer.Serialize(body, type), Is.EqualTo(before));
    }

    [Test]
    public async Task A_validation_does_not_reach_the_engine()
    {
        var response = await _rig.Host.PostAsync(Plan, """{"Namespaces":[{"Networks":[{"Name":"n","Spec":{"Name":"n","Driver":"bridge"}}]}]}""");
        Assert.That(response.Body, Does.Contain("cannot create a network of one engine"));
    }
}
