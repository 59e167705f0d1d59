using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Deployments;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Audit;

public sealed class UnchangedUpdateTests
{
    private const string File = """{"Name":"key","Data":"eA==","Labels":{"a":"VALUE"}}""";

    private const string Web = """
        {"Name":"web","Labels":{"com.docker.stack.namespace":"shop"},
         "TaskTemplate":{"ContainerSpec":{"Image":"app:VALUE"}}}
        """;

    private TemporaryAuditLog _audit = null!;
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        foreach (var (kinds, body) in new[] { ("secrets", File), ("configs", File), ("services", Web) })
            Expect(201, await _host.PostAsync($"/{kinds}/create", body));
        _audit = new(_host);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _audit.Dispose();
    }

    [TestCase("/secrets/key", "update", File, "update secret")]
    [TestCase("/configs/key", "update", File, "update config")]
    [TestCase("/secrets/key", "versions", """{"Data":"VALUEA=="}""", "update secret")]
    [TestCase("/services/web", "update", Web, "update service")]
    [TestCase("/nodes/manager1", "update", """{"Role":"manager","Availability":"active","Labels":{"a":"VALUE"}}""", "update node")]
    public async Task Only_an_update_that_changes_its_object_is_recorded(
        string path, string operation, string body, string action)
    {
        foreach (var value in (string[])["11111", "11111", "22222", "22222", "22222"])
        {
            var version = (await _host.GetAsync(path)).Json["Version"]!["Index"];
            var response = await _host.PostAsync(
                $"{path}/{operation}?version={version}", body.Replace("VALUE", value, StringComparison.Ordinal));
            Assert.That(response.Status, Is.LessThan(300), response.Body);
            await _host.CompleteDeploymentsAsync();
        }
        Assert.That(await EntriesAsync(), Is.EqualTo([$"{action} ok", $"{action} ok"]));
    }

    [Test]
    public async Task A_forced_update_and_new_credentials_are_changes()
    {
        var forced = Web.Replace("\"ContainerSpec\"", "\"ForceUpdate\":1,\"ContainerSpec\"", StringComparison.Ordinal);
        Expect(200, await _host.PostAsync(UpdatePath(), forced));
        _host.Client.DefaultRequestHeaders.Add(
            "X-Registry-Auth", Convert.ToBase64String("""{"username":"a","password":"b"}"""u8));
        Expect(200, await _host.PostAsync(UpdatePath(), forced));
        Assert.That(await EntriesAsync(), Is.EqualTo(["update service ok", "update service ok"]));

        string UpdatePath() => $"/services/web/update?version={_host.State.ServiceNamed("web")!.Meta.Version}";
    }

    [Test]
    public async Task A_deployment_records_only_its_changes_and_its_repetition_nothing()
    {
        const string Deployment = $$"""
            {"ResolveImages":"never","Namespaces":[{"Services":[{"Spec":{{Web}} }],"Secrets":[{"Name":"key","Spec":{{File}} }]}],
             "PathTable":{"Paths":[]} }
            """;
        Expect(200, await _host.PostAsync("/swarmnet/v1/stacks/shop/deploy", Deployment));
        var first = await EntriesAsync();
        Assert.That(first, Is.EqualTo(["update service ok", "update service ok"]), "the deployment, which starts the history, and its path table");
        Expect(200, await _host.PostAsync("/swarmnet/v1/stacks/shop/deploy", Deployment));
        Assert.That(await EntriesAsync(), Is.EqualTo(first));
    }

    [Test]
    public async Task A_denied_update_and_a_wrong_guess_of_the_data_are_recorded()
    {
        var viewer = await _host.CreateUserAsync("guest", "viewer");
        var path = $"/secrets/key/update?version={_host.State.SecretNamed("key")!.Meta.Version}";
        Expect(403, await viewer.PostAsync(path, File));
        Expect(400, await _host.PostAsync(path, """{"Name":"key","Data":"eQ=="}"""));
        Assert.That(await EntriesAsync(), Is.EqualTo(["create user ok", "update secret denied", "update secret failed"]));
    }

    private async Task<string[]> EntriesAsync() =>
        [.. (await _audit.Log.SearchAsync(new(), default)).Select(entry => $"{entry.Action} {entry.Result}")];
}
