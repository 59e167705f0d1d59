using Orchestrator.Control.Store;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>Resolving a tag to a digest. The manager queries the registry itself, without an engine.</summary>
public sealed class ImageEndpointTests
{
    private ApiHost host = null!;
    private RegistryServer registry = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        registry = await RegistryServer.StartAsync(RegistryAuthMode.Token);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await registry.DisposeAsync();
        await host.DisposeAsync();
    }

    [Test]
    public async Task A_tag_is_resolved_in_dockers_response_format()
    {
        var digest = registry.Push("team/app", "1", "linux/amd64", "linux/arm/v7");
        var answer = await QueryAsync($"/v1.50/distribution/{registry.Host}/team/app:1/json", registry.Credentials.ToHeader());
        Assert.That(answer.Status, Is.EqualTo(200), answer.Body);
        var size = (int)answer.Json["Descriptor"]!["size"]!;
        Assert.That(size, Is.Positive);
        Assert.That(answer.Body.Trim(), Is.EqualTo(
            $$$"""{"Descriptor":{"mediaType":"application/vnd.oci.image.index.v1+json","digest":"{{{digest}}}","size":{{{size}}}},"""
            + """ "Platforms":[{"architecture":"amd64","os":"linux"},{"architecture":"arm","os":"linux","variant":"v7"}]}""".Trim()));
    }

    [Test]
    public async Task A_tag_is_resolved_with_the_credentials_of_a_service_that_runs_its_repository()
    {
        registry.Push("app", "1", "linux/amd64");
        registry.Push("other", "1", "linux/amd64");
        var spec = $$"""{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"{{registry.Host}}/app:0"} } }""";
        TestUsers.Expect(201, await host.PostAsync("/services/create", spec));
        await host.ApplyAsync(Change.Update(host.State.ServiceNamed("web")! with { RegistryAuth = registry.Credentials.ToHeader() }));
        Assert.That((await QueryAsync($"/distribution/{registry.Host}/app:1/json")).Status, Is.EqualTo(200));
        Assert.That((await QueryAsync($"/distribution/{registry.Host}/other:1/json")).Status, Is.EqualTo(401));
    }

    [Test]
    public async Task A_refusal_has_the_registrys_status_and_no_password()
    {
        registry.Push("app", "1", "linux/amd64");
        Assert.That((await QueryAsync($"/distribution/{registry.Host}/app:1/json")).Status, Is.EqualTo(401));
        var missing = await QueryAsync($"/distribution/{registry.Host}/app:2/json", registry.Credentials.ToHeader());
        Assert.That((missing.Status, missing.Message),
            Is.EqualTo((404, $"the registry {registry.Host} refused the request: manifest unknown")));
        var wrong = new RegistryCredentials { User = "ann", Password = "wrong one" }.ToHeader();
        var refused = await QueryAsync($"/distribution/{registry.Host}/app:1/json", wrong);
        Assert.That(refused.Status, Is.EqualTo(401));
        Assert.That(refused.Body, Does.Not.Contain("wrong one").And.Not.Contain(wrong));
    }

    [TestCase("/distribution/a//b/json", null, 400, "invalid reference format: 'a//b' is not a valid name for an image")]
    [TestCase("/distribution/app:1", null, 404, "page not found")]
    [TestCase("/distribution/localhost:1/app/json", "c2VjcmV0", 400, "X-Registry-Auth cannot be read: expected base64-encoded JSON")]
    public async Task An_invalid_distribution_request_is_rejected(string path, string? header, int status, string message)
    {
        var answer = await QueryAsync(path, header);
        Assert.That((answer.Status, answer.Message[..message.Length]), Is.EqualTo((status, message)));
    }

    [Test]
    public async Task No_registry_is_queried_if_no_node_runs_images()
    {
        var node = host.State.Nodes.Values.Single();
        await host.ApplyAsync(Change.Update(node with { Description = node.Description with { Runtime = "process" } }));
        var answer = await QueryAsync($"/distribution/{registry.Host}/app:1/json");
        Assert.That((answer.Status, answer.Message),
            Is.EqualTo((501, "the nodes of this cluster run plain processes, not images")));
        Assert.That(registry.Asked, Is.Empty);
    }

    [Test]
    public async Task A_non_manager_does_not_query_the_registry()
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

    private async Task<Answer> QueryAsync(string path, string? header = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path);
        if (header is not null)
            request.Headers.Add("X-Registry-Auth", header);
        using var response = await host.Client.SendAsync(request);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), null);
    }
}
