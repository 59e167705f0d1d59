using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class RegistryClientTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Test]
    public async Task Requests_to_the_registry_and_for_tokens_have_a_User_Agent()
    {
        await using var server = await RegistryServer.StartAsync();
        var agents = new List<string>();
        server.Instead = http =>
        {
            agents.Add(http.Request.Headers.UserAgent.ToString());
            http.Response.StatusCode = agents.Count == 1 ? 401 : 200;
            http.Response.Headers.WWWAuthenticate = $"Bearer realm=\"http://{server.Host}/token\"";
            return http.Response.WriteAsync("""{"token":"t"}""");
        };
        using var client = RegistryServer.Client();
        await client.LoginAsync(server.Host, server.Credentials, default);
        Assert.That(agents, Has.Count.EqualTo(3).And.All.Match(@"^swarmnet/\d+\.\d+\.\d+$"));
    }

    [TestCase(RegistryAuthMode.Open)]
    [TestCase(RegistryAuthMode.Basic)]
    [TestCase(RegistryAuthMode.Token)]
    public async Task A_tag_has_a_digest_and_platforms(RegistryAuthMode auth)
    {
        await using var server = await RegistryServer.StartAsync(auth);
        using var client = RegistryServer.Client();
        var digest = server.Push("team/app", "1", "linux/amd64", "linux/arm/v7", "unknown/unknown");
        var found = await client.FindAsync(Name(server, "team/app:1"), server.Credentials, default);
        Assert.That(found.Digest, Is.EqualTo(digest));
        Assert.That(found.MediaType, Is.EqualTo("application/vnd.oci.image.index.v1+json"));
        Assert.That(found.Platforms, Is.EqualTo(new[]
        {
            new ImagePlatform("amd64", "linux", ""), new ImagePlatform("arm", "linux", "v7"),
        }));
    }

    [Test]
    public async Task An_image_for_one_platform_names_it_in_its_configuration()
    {
        await using var server = await RegistryServer.StartAsync(RegistryAuthMode.Token);
        using var client = RegistryServer.Client();
        server.Push("app", "latest", "linux/arm64");
        var found = await client.FindAsync(Name(server, "app"), server.Credentials, default);
        Assert.That(found.Platforms, Is.EqualTo(new[] { new ImagePlatform("arm64", "linux", "") }));
        Assert.That(server.Asked.Count(asked => asked.StartsWith("/token", StringComparison.Ordinal)), Is.EqualTo(1),
            "one token does for all questions about a repository");
    }

    [Test]
    public async Task A_known_tag_is_resolved_without_a_download_but_not_without_credentials()
    {
        await using var server = await RegistryServer.StartAsync(RegistryAuthMode.Basic);
        using var client = RegistryServer.Client();
        server.Push("app", "1", "linux/arm64");
        var first = await client.FindAsync(Name(server, "app:1"), server.Credentials, default);
        server.Asked.Clear();
        Assert.That(await client.FindAsync(Name(server, "app:1"), server.Credentials, default), Is.EqualTo(first));
        Assert.That(server.Asked, Is.Empty);
        await Assert.ThrowsAsync<RegistryException>(() => client.FindAsync(Name(server, "app:1"), null, default));
        var moved = server.Push("app", "1", "linux/amd64");
        Assert.That((await client.FindAsync(Name(server, "app:1"), server.Credentials, default)).Digest, Is.EqualTo(moved));
    }

    [Test]
    public async Task A_tag_is_resolved_while_downloads_are_rate_limited()
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        var digest = "sha256:" + new string('a', 64);
        server.Instead = http =>
        {
            http.Response.StatusCode = HttpMethods.IsHead(http.Request.Method) ? 200 : 429;
            http.Response.Headers["Docker-Content-Digest"] = digest;
            return Task.CompletedTask;
        };
        Assert.That((await client.FindAsync(Name(server, "app:1"), null, default)).Digest, Is.EqualTo(digest));
    }

    [Test]
    public async Task A_tag_is_downloaded_if_HEAD_gives_no_digest([Values(200, 405)] int status)
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        var manifest = """{"manifests":[]}"""u8.ToArray();
        server.Instead = async http =>
        {
            http.Response.StatusCode = HttpMethods.IsHead(http.Request.Method) ? status : 200;
            await http.Response.Body.WriteAsync(manifest);
        };
        Assert.That((await client.FindAsync(Name(server, "app:1"), null, default)).Digest, Is.EqualTo(ImageArchives.Digest(manifest)));
    }

    [Test]
    public async Task A_tag_resolves_to_the_latest_push_and_a_digest_to_itself()
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        var first = server.Push("app", "1", "linux/amd64");
        var second = server.Push("app", "1", "linux/amd64", "linux/arm64");
        Assert.That((await client.FindAsync(Name(server, "app:1"), null, default)).Digest, Is.EqualTo(second));
        Assert.That((await client.FindAsync(Name(server, $"app:1@{first}"), null, default)).Digest, Is.EqualTo(first));
    }

    [TestCase(RegistryAuthMode.Basic, null, "authentication required")]
    [TestCase(RegistryAuthMode.Basic, "wrong", "invalid credentials, or no access to this repository")]
    [TestCase(RegistryAuthMode.Token, null, "authentication required")]
    [TestCase(RegistryAuthMode.Token, "wrong", "invalid credentials, or no access to this repository")]
    public async Task An_authentication_failure_is_reported_without_the_password(RegistryAuthMode auth, string? password, string reason)
    {
        await using var server = await RegistryServer.StartAsync(auth);
        using var client = RegistryServer.Client();
        server.Push("app", "1", "linux/amd64");
        var credentials = password is null ? null : new RegistryCredentials { User = "ann", Password = password };
        var refused = await Assert.ThrowsAsync<RegistryException>(
            () => client.FindAsync(Name(server, "app:1"), credentials, default));
        Assert.That(refused!.Status, Is.EqualTo(401));
        Assert.That(refused.Message, Is.EqualTo($"the registry {server.Host} refused the request: {reason}"));
    }

    [Test]
    public async Task A_missing_image_is_reported_with_the_registrys_message()
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        var refused = await Assert.ThrowsAsync<RegistryException>(
            () => client.FindAsync(Name(server, "app:1"), null, default));
        Assert.That((refused!.Status, refused.Message),
            Is.EqualTo((404, $"the registry {server.Host} refused the request: manifest unknown")));
    }

    [TestCase("{}", "expected a version 2 manifest or a manifest list")]
    [TestCase("[1]", "expected a JSON object")]
    [TestCase("<html>", "sent an invalid response")]
    [TestCase("{\"schemaVersion\":1,\"fsLayers\":[]}", "expected a version 2 manifest")]
    [TestCase("long", "larger than 4 MiB")]
    public async Task An_invalid_registry_response_is_reported(string body, string reason)
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        server.Instead = http => http.Response.WriteAsync(body == "long" ? new string(' ', 5 << 20) : body);
        var refused = await Assert.ThrowsAsync<RegistryException>(
            () => client.FindAsync(Name(server, "app:1"), null, default));
        Assert.That(refused!.Message, Does.Contain(reason));
    }

    [Test]
    public async Task Content_that_does_not_match_its_digest_is_rejected()
    {
        await using var server = await RegistryServer.StartAsync();
        using var client = RegistryServer.Client();
        server.Instead = http => http.Response.WriteAsync("""{"manifests":[]}""");
        var asked = Name(server, "app@sha256:" + new string('0', 64));
        var refused = await Assert.ThrowsAsync<RegistryException>(() => client.FindAsync(asked, null, default));
        Assert.That(refused!.Message, Does.Contain("sent content that does not match"));
    }

    [Test]
    public async Task An_unresponsive_registry_times_out()
    {
        var time = new FakeTimeProvider();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = new RegistryClient(() => new Recorded(async (_, ct) =>
        {
            asked.SetResult();
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, ct);
            return new HttpResponseMessage();
        }), new InsecureRegistries(), time);
        Assert.That(ImageName.TryParse("reg.example.com/app:1", out var name));
        var finding = client.FindAsync(name!, null, default);
        await asked.Task.WaitAsync(WaitTimeout);
        time.Advance(TimeSpan.FromSeconds(15));
        var refused = await Assert.ThrowsAsync<RegistryException>(() => finding.WaitAsync(WaitTimeout));
        Assert.That(refused!.Message, Is.EqualTo("the registry reg.example.com did not respond in time"));
    }

    /// <summary>A fake handler responds, so no request reaches the network.</summary>
    [TestCase("reg.example.com/app:1", "https://reg.example.com/v2/app/manifests/1")]
    [TestCase("10.0.0.5:5000/app:1", "https://10.0.0.5:5000/v2/app/manifests/1")]
    [TestCase("nginx", "https://registry-1.docker.io/v2/library/nginx/manifests/latest")]
    public async Task A_remote_registry_is_contacted_only_over_TLS(string image, string address)
    {
        var sent = new List<string>();
        using var client = new RegistryClient(() => new Recorded((request, _) =>
        {
            sent.Add(request.RequestUri!.AbsoluteUri);
            throw new HttpRequestException(HttpRequestError.SecureConnectionError, "no TLS there");
        }), new InsecureRegistries(), TimeProvider.System);
        Assert.That(ImageName.TryParse(image, out var name));
        var refused = await Assert.ThrowsAsync<RegistryException>(() => client.FindAsync(name!, null, default));
        Assert.That(refused!.Message, Does.EndWith("failed: no TLS there"));
        Assert.That(sent, Is.EqualTo(new[] { address }));
    }

    /// <summary>A fake handler responds, so no request reaches the network.</summary>
    [Test]
    public async Task Credentials_are_not_sent_for_a_token_without_TLS()
    {
        var sent = new List<string>();
        using var client = new RegistryClient(() => new Recorded((request, _) =>
        {
            sent.Add(request.RequestUri!.AbsoluteUri);
            return Task.FromResult(new HttpResponseMessage(System.Net.HttpStatusCode.Unauthorized)
            {
                Headers = { { "WWW-Authenticate", "Bearer realm=\"http://tokens.example.com/\"" } },
            });
        }), new InsecureRegistries(), TimeProvider.System);
        Assert.That(ImageName.TryParse("reg.example.com/app:1", out var name));
        var credentials = new RegistryCredentials { User = "ann", Password = "secret" };
        var refused = await Assert.ThrowsAsync<RegistryException>(() => client.FindAsync(name!, credentials, default));
        Assert.That(refused!.Message, Does.Contain("without TLS").And.Not.Contain("secret"));
        Assert.That(sent, Has.Count.EqualTo(1));
    }

    [TestCase(RegistryAuthMode.Open)]
    [TestCase(RegistryAuthMode.Basic)]
    [TestCase(RegistryAuthMode.Token)]
    public async Task A_login_is_tried_out(RegistryAuthMode auth)
    {
        await using var server = await RegistryServer.StartAsync(auth);
        using var client = RegistryServer.Client();
        await client.LoginAsync(server.Host, server.Credentials, default);
        if (auth == RegistryAuthMode.Open)
            return;
        var wrong = new RegistryCredentials { User = "ann", Password = "wrong" };
        Assert.That((await Assert.ThrowsAsync<RegistryException>(
            () => client.LoginAsync(server.Host, wrong, default)))!.Status, Is.EqualTo(401));
    }

    private static ImageName Name(RegistryServer server, string image)
    {
        Assert.That(ImageName.TryParse($"{server.Host}/{image}", out var name));
        return name!;
    }

    private sealed class Recorded(Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> answer)
        : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            answer(request, cancellationToken);
    }
}
