using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Orchestrator.Control;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Webhooks;

/// <summary>Deploy webhooks: a registry or a pipeline updates a service's image through a secret URL.</summary>
[NonParallelizable]
public sealed class DeployWebhookTests
{
    private readonly KeptLog log = new();
    private ApiHost host = null!;
    private RegistryServer registry = null!;
    private WebApplication listener = null!;
    private HttpClient caller = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        registry = await RegistryServer.StartAsync();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore().AddAccessControl(new WebhookAuthenticator(host.Context));
        listener = builder.Build();
        ApiApplication.MapWebhooks(listener, host.Context, log);
        await listener.StartAsync();
        caller = new HttpClient { BaseAddress = new Uri(listener.Urls.Single()) };
    }

    [TearDown]
    public async Task StopAsync()
    {
        caller.Dispose();
        await listener.DisposeAsync();
        await registry.DisposeAsync();
        await host.DisposeAsync();
    }

    [TestCase("""{"events":[{"action":"pull","target":{"tag":"1"}},{"action":"delete"}]}""")]
    [TestCase("""{"events":[{"action":"push","target":{"url":"http://registry/v2/app/blobs/sha256:ab"}}]}""")]
    [TestCase("""{"type":"PULL_ARTIFACT","event_data":{}}""")]
    [TestCase("""{"specversion":"1.0","type":"harbor.artifact.pulled"}""")]
    public async Task A_notification_without_a_push_reaches_neither_the_registry_nor_the_rate_limit(string body)
    {
        await ServiceAsync();
        var (_, path) = await CreateAsync();
        for (var call = 0; call < 20; call++)
            Assert.That((await CallAsync(path, body)).Status, Is.EqualTo(200));
        Assert.That(registry.Asked, Is.Empty);
        Assert.That((bool)(await CallAsync(path)).Json["Changed"]!, Is.True);
    }

    [TestCase("""{"events":[{"action":"pull"},{"action":"push","target":{"url":"http://registry/v2/blobs/manifests/1"}}]}""")]
    [TestCase("""{"type":"PUSH_ARTIFACT","event_data":{}}""")]
    [TestCase("""{"push_data":{"tag":"1"}}""")]
    [TestCase("""{"events":["push"]}""")]
    [TestCase("[1]"), TestCase("a=b")]
    public async Task A_push_or_an_unknown_body_updates_the_service(string body)
    {
        await ServiceAsync();
        var (_, path) = await CreateAsync();
        Assert.That((bool)(await CallAsync(path, body)).Json["Changed"]!, Is.True);
    }

    [Test]
    public async Task A_call_updates_the_service_of_the_hooks_namespace()
    {
        var own = await ServiceAsync();
        await host.CreateNamespaceAsync("blue");
        var user = await host.CreateUserAsync("qa1", "deployer:blue");
        TestUsers.Expect(201, await user.PostAsync("/services/create",
            $$$"""{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{{registry.Host}}}/app:1"} } }"""));
        var hook = TestUsers.Expect(201, await user.PostAsync("/service-hooks/create?service=web", ""));
        var digest = registry.Push("app", "2", "linux/amd64");
        TestUsers.Expect(200, await CallAsync($"{hook.Json["Path"]}?tag=2"));
        Assert.That(host.State.In("blue").ServiceNamed("web")!.Spec.Template.Container.Image, Does.EndWith($"app:2@{digest}"));
        Assert.That(host.State.Service(own.Id)!.Revision, Is.EqualTo(1));
    }

    [Test]
    public async Task A_new_tag_is_pinned_and_the_history_names_the_hook()
    {
        var service = await ServiceAsync();
        var digest = registry.Push("app", "2", "linux/amd64", "linux/arm/v7");
        var (id, path) = await CreateAsync();
        var answer = await CallAsync($"{path}?tag=2");
        Assert.That(answer.Body.Trim(), Is.EqualTo($$"""{"Service":"web","Image":"{{registry.Host}}/app:2@{{digest}}","Changed":true}"""));
        var updated = host.State.Service(service.Id)!;
        Assert.That(updated.Spec.Template.Container.Image, Is.EqualTo($"{registry.Host}/app:2@{digest}"));
        Assert.That(updated.Spec.Template.Placement!.Platforms.Select(one => $"{one.Os}/{one.Architecture}"),
            Is.EqualTo(new[] { "linux/amd64", "linux/" }));
        Assert.That(updated.Spec.Mode, Is.EqualTo(service.Spec.Mode));
        var history = (await host.GetAsync("/swarmnet/v1/services/web/revisions")).Json.AsArray();
        Assert.That(history.Select(revision => (string?)revision!["MadeBy"]), Is.EqualTo(new[] { null, $"hook {id}" }));
        Assert.That(log.Text, Does.Contain(id).And.Not.Contain(path["/hooks/".Length..]));
    }

    [Test]
    public async Task Without_a_tag_the_current_tag_is_resolved_again()
    {
        await ServiceAsync();
        var (_, path) = await CreateAsync();
        var first = (string)(await CallAsync(path)).Json["Image"]!;
        Assert.That(first, Does.StartWith($"{registry.Host}/app:1@sha256:"));
        var before = host.State.Index;
        Assert.That((bool)(await CallAsync(path)).Json["Changed"]!, Is.False);
        Assert.That(host.State.Index, Is.EqualTo(before), "nothing is written");
        var digest = registry.Push("app", "1", [("x", [7])], "linux/amd64");
        Assert.That((string)(await CallAsync(path)).Json["Image"]!, Is.EqualTo($"{registry.Host}/app:1@{digest}"));
    }

    [Test]
    public async Task A_call_resolves_the_tag_again_after_a_concurrent_update()
    {
        var service = await ServiceAsync();
        var (_, path) = await CreateAsync();
        var (requested, go) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var reader = new HttpClient();
        using var old = await reader.GetAsync($"http://{registry.Host}/v2/app/manifests/1");
        var manifest = await old.Content.ReadAsByteArrayAsync();
        registry.Instead = async http =>
        {
            registry.Instead = null;
            requested.SetResult();
            await go.Task;
            http.Response.ContentType = old.Content.Headers.ContentType!.ToString();
            await http.Response.Body.WriteAsync(manifest);
        };
        var first = CallAsync(path);
        await requested.Task;
        var digest = registry.Push("app", "1", [("x", [7])], "linux/amd64");
        Assert.That((bool)(await CallAsync(path)).Json["Changed"]!, Is.True);
        go.SetResult();
        Assert.That((await first).Json["Image"]!.ToString(), Is.EqualTo($"{registry.Host}/app:1@{digest}"));
        Assert.That(host.State.Service(service.Id)!.Spec.Template.Container.Image, Is.EqualTo($"{registry.Host}/app:1@{digest}"));
    }

    [Test]
    public async Task Only_images_of_the_same_repository_are_taken()
    {
        await ServiceAsync();
        registry.Push("app", "2", "linux/amd64");
        registry.Push("other", "2", "linux/amd64");
        var (_, path) = await CreateAsync();
        var refused = await CallAsync($"{path}?image={registry.Host}/other:2");
        Assert.That((refused.Status, refused.Message), Is.EqualTo((400,
            $"image: '{registry.Host}/other:2' is not in {registry.Host}/app, the only repository that this webhook accepts")));
        Assert.That((await CallAsync($"{path}?image={registry.Host}/app:2")).Status, Is.EqualTo(200));
        Assert.That((await CallAsync($"{path}?tag=2@x")).Status, Is.EqualTo(400));
        Assert.That((await CallAsync($"{path}?tag=")).Message, Does.StartWith("tag is empty: is a variable unset?"));
        Assert.That((await CallAsync($"{path}?tag=2&image={registry.Host}/app:2")).Status, Is.EqualTo(400));
    }

    [Test]
    public async Task A_tag_missing_from_the_registry_changes_nothing()
    {
        var service = await ServiceAsync();
        var (_, path) = await CreateAsync();
        var answer = await CallAsync($"{path}?tag=9");
        Assert.That((answer.Status, answer.Message), Is.EqualTo((502,
            $"service web was not updated: the registry {registry.Host} refused the request: manifest unknown")));
        Assert.That(host.State.Service(service.Id)!.Meta.Version, Is.EqualTo(service.Meta.Version));
    }

    [Test]
    public async Task A_request_without_the_webhook_secret_gets_404()
    {
        await ServiceAsync();
        var (id, path) = await CreateAsync();
        foreach (var wrong in new[] { "/", "/hooks/", $"/hooks/{id}", $"{path}x", path[..^1], "/services", "/_ping", "/metrics" })
        {
            var answer = await CallAsync(wrong);
            Assert.That((answer.Status, answer.Message), Is.EqualTo((404, "page not found")), wrong);
        }
        using var read = await caller.GetAsync(path);
        Assert.That(read.StatusCode, Is.EqualTo(HttpStatusCode.NotFound), "only a POST is a call");
    }

    [Test]
    public async Task A_removed_webhook_gets_404_and_removing_a_service_removes_its_webhooks()
    {
        var service = await ServiceAsync();
        var (id, path) = await CreateAsync();
        Assert.That((await host.SendAsync("DELETE", $"/service-hooks/{id}")).Status, Is.EqualTo(204));
        Assert.That((await CallAsync(path)).Status, Is.EqualTo(404));
        (_, path) = await CreateAsync();
        Assert.That((await host.GetAsync("/service-hooks?service=web")).Json.AsArray(), Has.Count.EqualTo(1));
        await host.SendAsync("DELETE", "/services/web");
        Assert.That((await CallAsync(path)).Status, Is.EqualTo(404));
        var cleaning = ServiceReconciler.Decide(
            new ReconcileContext(host.State, TimeProvider.System.GetUtcNow(), IdSource.Secure), service.Id);
        await host.ApplyAsync([.. cleaning.Changes]);
        Assert.That(host.State.DeployWebhooks, Is.Empty);
    }

    [Test]
    public async Task Too_frequent_or_oversized_webhook_calls_are_rejected()
    {
        await ServiceAsync();
        host.Context.Manager = host.Context.Manager! with { Time = new FakeTimeProvider() };
        var (_, path) = await CreateAsync();
        Assert.That((await CallAsync(path, new string('x', 300 * 1024))).Status, Is.EqualTo(413));
        var statuses = new List<int>();
        for (var i = 0; i < 11; i++)
            statuses.Add((await CallAsync(path, """{"push_data":{}}""")).Status);
        Assert.That(statuses, Is.EqualTo(Enumerable.Repeat(200, 10).Append(429)));
        var (_, other) = await CreateAsync();
        Assert.That((await CallAsync(other)).Status, Is.EqualTo(200), "each hook for itself");
    }

    [Test]
    public async Task The_deploy_webhook_secret_is_not_stored()
    {
        await ServiceAsync();
        var (_, path) = await CreateAsync();
        var output = new System.Buffers.ArrayBufferWriter<byte>();
        host.Store.CaptureSnapshot()(output);
        Assert.That(Encoding.Latin1.GetString(output.WrittenSpan), Does.Not.Contain(path["/hooks/".Length..]));
        Assert.That((await host.GetAsync("/service-hooks")).Body, Does.Not.Contain("Path"));
    }

    [Test]
    public async Task A_deploy_webhook_is_rejected_with_the_process_runtime()
    {
        await ServiceAsync();
        var (_, path) = await CreateAsync();
        var node = host.State.Nodes.Values.Single();
        await host.ApplyAsync(Change.Update(node with { Description = node.Description with { Runtime = "process" } }));
        Assert.That((await CallAsync(path)).Status, Is.EqualTo(409));
    }

    [Test]
    public async Task Containers_with_the_main_image_follow_it()
    {
        registry.Push("app", "2", "linux/amd64");
        var spec = PrivilegeRig.Spec("web", task: PodJson.Pod(PodJson.Init("migrate").Replace("side:1", "app:1"), PodJson.Sidecar("log")));
        await host.CreateAsync(spec.Replace("app:1", $"{registry.Host}/app:1"));
        var image = (string)(await CallAsync((await CreateAsync()).Path + "?tag=2")).Json["Image"]!;
        Assert.That(image, Does.Contain("/app:2@sha256:"));
        Assert.That(host.State.ServiceNamed("web")!.Spec.Template.AllImages(), Is.EqualTo(new[] { image, image, "side:1" }));
    }

    private async Task<Service> ServiceAsync()
    {
        registry.Push("app", "1", "linux/amd64");
        var answer = await host.PostAsync("/services/create",
            $$$"""{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{{registry.Host}}}/app:1"} } }""");
        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        return host.State.ServiceNamed("web")!;
    }

    private async Task<(string Id, string Path)> CreateAsync()
    {
        var created = await host.PostAsync("/service-hooks/create?service=web", "");
        Assert.That(created.Status, Is.EqualTo(201), created.Body);
        return ((string)created.Json["ID"]!, (string)created.Json["Path"]!);
    }

    private async Task<Answer> CallAsync(string path, string body = "")
    {
        using var response = await caller.PostAsync(path, new StringContent(body));
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }
}
