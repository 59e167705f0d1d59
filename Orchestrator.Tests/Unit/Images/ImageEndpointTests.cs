using Orchestrator.Control.Store;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>What a client asks before it creates a service: the managers ask the registry, without an engine.</summary>
public sealed class ImageEndpointTests
{
    private ApiHost host = null!;
    private RegistryServer registry = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        registry = await RegistryServer.StartAsync(RegistryDoor.Token);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await registry.DisposeAsync();
        await host.DisposeAsync();
    }

    [Test]
    public async Task A_tag_is_answered_as_docker_does()
    {
        var digest = registry.Push("team/app", "1", "linux/amd64", "linux/arm/v7");
        var answer = await AskAsync($"/v1.50/distribution/{registry.Host}/team/app:1/json", registry.Credentials.ToHeader());
        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
        var size = (int)answer.Json["Descriptor"]!["size"]!;
        Assert.That(size, Is.Positive);
        Assert.That(answer.Body.Trim(), Is.EqualTo(
            $$$"""{"Descriptor":{"mediaType":"application/vnd.oci.image.index.v1+json","digest":"{{{digest}}}","size":{{{size}}}},"""
            + """ "Platforms":[{"architecture":"amd64","os":"linux"},{"architecture":"arm","os":"linux","variant":"v7"}]}""".Trim()));
    }

    [Test]
    public async Task A_refusal_has_the_registrys_status_and_no_password()
    {
        registry.Push("app", "1", "linux/amd64");
        Assert.That((await AskAsync($"/distribution/{registry.Host}/app:1/json")).Status, Is.EqualTo(401));
        var missing = await AskAsync($"/distribution/{registry.Host}/app:2/json", registry.Credentials.ToHeader());
        Assert.That((missing.Status, missing.Message),
            Is.EqualTo((404, $"the registry {registry.Host} refused the request: manifest unknown")));
        var wrong = new RegistryCredentials { User = "ann", Password = "wrong one" }.ToHeader();
        var refused = await AskAsync($"/distribution/{registry.Host}/app:1/json", wrong);
        Assert.That(refused.Status, Is.EqualTo(401));
        Assert.That(refused.Body, Does.Not.Contain("wrong one").And.Not.Contain(wrong));
    }

    [TestCase("/distribution/a//b/json", null, 400, "invalid reference format: 'a//b' is not a valid name for an image")]
    [TestCase("/distribution/app:1", null, 404, "page not found")]
    [TestCase("/distribution/localhost:1/app/json", "c2VjcmV0", 400, "X-Registry-Auth cannot be read: expected base64-encoded JSON")]
    public async Task What_cannot_be_asked_is_refused(string path, string? header, int status, string message)
    {
        var answer = await AskAsync(path, header);
        Assert.That((answer.Status, answer.Message[..message.Length]), Is.EqualTo((status, message)));
    }

    [Test]
    public async Task Where_no_node_runs_images_no_registry_is_asked()
    {
        var node = host.State.Nodes.Values.Single();
        await host.ApplyAsync(Change.Update(node with { Description = node.Description with { Runtime = "process" } }));
        var answer = await AskAsync($"/distribution/{registry.Host}/app:1/json");
        Assert.That((answer.Status, answer.Message),
            Is.EqualTo((501, "the nodes of this cluster run plain processes, not images")));
        Assert.That(registry.Asked, Is.Empty);
    }

    [Test]
    public async Task A_worker_asks_nobody()
    {
        await using var worker = await ApiHost.StartAsync();
        Assert.That((await worker.GetAsync($"/distribution/{registry.Host}/app:1/json")).Status, Is.EqualTo(503));
        Assert.That(registry.Asked, Is.Empty);
    }

    [TestCase(RegistryServer.Password, 200, "Login Succeeded")]
    [TestCase("wrong one", 401, "invalid credentials")]
    public async Task A_login_is_tried_out(string password, int status, string message)
    {
        var answer = await host.PostAsync("/auth", $$"""
            {"username":"{{RegistryServer.User}}","password":"{{password}}","serveraddress":"https://{{registry.Host}}/v1/"}
            """);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Body, Does.Contain(message).And.Not.Contain(password));
    }

    private async Task<Answer> AskAsync(string path, string? header = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path);
        if (header is not null)
            request.Headers.Add("X-Registry-Auth", header);
        using var response = await host.Client.SendAsync(request);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }
}
