using System.Text;
using System.Text.Json;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>Users and namespaces on an <see cref="ApiHost"/>.</summary>
internal static class TestUsers
{
    public static async Task CreateNamespaceAsync(this ApiHost host, string name, string quota = "{}") =>
        Expect(201, await host.PostAsync("/swarmnet/v1/namespaces", $$"""{"Name":"{{name}}","Quota":{{quota}} }"""));

    /// <param name="rules">such as <c>use:host-mount</c></param>
    public static async Task CreateRoleAsync(this ApiHost host, string name, params string[] rules) =>
        Expect(201, await host.PostAsync("/swarmnet/v1/roles", JsonSerializer.Serialize(new { Name = name, Allow = rules })));

    /// <param name="roles">such as <c>deployer:blue</c></param>
    public static async Task<TestUser> CreateUserAsync(this ApiHost host, string name, params string[] roles)
    {
        var answer = await host.PostAsync(
            "/swarmnet/v1/users", JsonSerializer.Serialize(new { Name = name, Roles = roles, Credential = new { Kind = "token" } }));
        return new TestUser(host, (string)Expect(201, answer).Json["Token"]!);
    }

    public static Answer Expect(int status, Answer answer)
    {
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        return answer;
    }
}

/// <summary>Sends requests with any kind of bearer token, in the header that commands of the web UI use.</summary>
internal sealed record TestUser(ApiHost Host, string Token)
{
    public Task<Answer> GetAsync(string path) => SendAsync("GET", path);

    public Task<Answer> PostAsync(string path, string body) => SendAsync("POST", path, body);

    public async Task<Answer> SendAsync(string method, string path, string? body = null)
    {
        using var response = await OpenAsync(method, path, body);
        return new Answer((int)response.StatusCode, await response.Content.ReadAsStringAsync(), response.Content.Headers.ContentType?.ToString());
    }

    /// <summary>Returns after the headers, for streams.</summary>
    public async Task<HttpResponseMessage> OpenAsync(string method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        request.Headers.Add(ApiAuthenticator.TokenHeader, Token);
        if (body is not null)
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        return await Host.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
