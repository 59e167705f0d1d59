using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using NATS.Client.Core;
using NATS.NKeys;
using Orchestrator.Manager.Api.Webhooks;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Tests.Integration.Webhooks;

/// <summary>The publisher against a real nats-server.</summary>
[Category("Component")]
internal sealed class NatsPublisherTests
{
    private static readonly ClusterId Cluster = new("cluster1");

    private NatsServer _server = null!;
    private WebhookSender _sender = null!;

    [OneTimeSetUp]
    public void Require() => NatsServer.Require();

    [SetUp]
    public void Begin() => (_server, _sender) = (new NatsServer(), new WebhookSender(() => [], TimeProvider.System));

    [TearDown]
    public async Task EndAsync()
    {
        _sender.Dispose();
        await _server.DisposeAsync();
    }

    [Test]
    public async Task Events_are_stored_once_through_whichever_server_is_up()
    {
        await _server.StartAsync();
        using var closed = new ClosedPort();
        await using var publisher = PublisherOf(new(), $"nats://{closed.Address},{_server.Url}");
        Assert.That(await publisher.PublishAsync(Event(1), Cluster, default), Is.EqualTo(WebhookResult.Outage(
            "no JetStream stream matches the subject swarmnet.task.failed, or the stream is unavailable: create a stream with the subject swarmnet.>")));
        await _server.CreateStreamAsync();
        ulong[] indexes = [1, 2, 1, 2];
        foreach (var index in indexes)
            Assert.That((await publisher.PublishAsync(Event(index), Cluster, default)).Error, Is.Empty);

        await _server.KillAsync();
        var failed = await publisher.PublishAsync(Event(3), Cluster, default);
        Assert.That((failed.IsAccepted, failed.IsOutage), Is.EqualTo((false, true)));
        await _server.StartAsync();
        Assert.That((await publisher.PublishAsync(Event(3), Cluster, default)).Error, Is.Empty);
        Assert.That((await _server.ReadAsync()).Select(one => $"{one["nats"]} {one["id"]}"),
            Is.EqualTo(["swarmnet.task.failed 1-0", "swarmnet.task.failed 2-0", "swarmnet.task.failed 3-0"]));
    }

    [Test]
    public async Task Only_an_event_that_is_too_large_may_be_overtaken()
    {
        await _server.StartAsync("max_payload: 4096");
        await _server.CreateStreamAsync(""","max_msg_size":2000,"max_msgs":1,"discard":"new" """);
        await using var publisher = PublisherOf(new());
        var answers = new List<WebhookResult>();
        int[] sizes = [5000, 2500, 1, 1];
        foreach (var size in sizes)
            answers.Add(await publisher.PublishAsync(Event((ulong)answers.Count + 1, size), Cluster, default));
        Assert.That(answers.Select(answer => $"{answer.IsOutage} {answer.Error.Split(": ")[^1]}"), Is.EqualTo(
            ["False raise the server's max_payload", "False raise the stream's max_msg_size", "False ", "True maximum messages exceeded"]));
    }

    [Test]
    public async Task A_token_is_checked()
    {
        _server.Client = new NatsOpts { AuthOpts = new() { Token = "right" } };
        await _server.StartAsync("authorization { token: right }");
        await _server.CreateStreamAsync();
        Assert.That(await ErrorAsync(new() { Token = "right" }), Is.Empty);
        Assert.That(await ErrorAsync(new() { Token = "wrong" }), Does.EndWith("authorization violation: check the credentials"));
    }

    [Test]
    public async Task A_user_needs_only_the_documented_permissions()
    {
        _server.Client = new NatsOpts { AuthOpts = new() { Username = "admin", Password = "a" } };
        await _server.StartAsync("""
            authorization { users: [
              { user: admin, password: a }
              { user: ann, password: p, permissions: { publish: "swarmnet.>", subscribe: "_INBOX.>" } }
              { user: deaf, password: p, permissions: { publish: "swarmnet.>", subscribe: "other" } }
            ] }
            """);
        await _server.CreateStreamAsync();
        var ann = new NatsSettings { User = "ann", Password = "p" };
        Assert.That(await ErrorAsync(ann), Is.Empty);
        Assert.That(await ErrorAsync(ann with { Subject = "other" }), Does.Contain("Permissions Violation for Publish"));
        Assert.That(await ErrorAsync(ann with { User = "deaf" }), Does.Contain("Permissions Violation for Subscription"));
    }

    [Test]
    public async Task A_creds_file_with_CRLF_authenticates()
    {
        using var root = KeyPair.CreatePair(PrefixByte.Operator);
        using var system = KeyPair.CreatePair(PrefixByte.Account);
        using var account = KeyPair.CreatePair(PrefixByte.Account);
        using var user = KeyPair.CreatePair(PrefixByte.User);
        const string Unlimited = """ "subs":-1,"data":-1,"payload":-1 """;
        const string Limits = $$""","limits":{{{Unlimited}},"conn":-1,"mem_storage":-1,"disk_storage":-1,"streams":-1,"consumer":-1}""";
        var creds = $"""
            -----BEGIN NATS USER JWT-----
            {Jwt(account, user, "user", "," + Unlimited)}
            ------END NATS USER JWT------

            -----BEGIN USER NKEY SEED-----
            {user.GetSeed()}
            ------END USER NKEY SEED------
            """.ReplaceLineEndings("\r\n");
        _server.Client = new NatsOpts { AuthOpts = new() { Creds = creds } };
        await _server.StartAsync($$"""
            operator: "{{_server.Write("operator.jwt", Jwt(root, root, "operator", ""))}}"
            system_account: {{system.GetPublicKey()}}
            resolver: MEMORY
            resolver_preload: {
              {{system.GetPublicKey()}}: "{{Jwt(root, system, "account", "")}}"
              {{account.GetPublicKey()}}: "{{Jwt(root, account, "account", Limits)}}"
            }
            """);
        await _server.CreateStreamAsync();
        Assert.That(await ErrorAsync(new() { Creds = creds }), Is.Empty);
        Assert.That(await ErrorAsync(new()), Does.Contain("authorization violation"));
    }

    [Test]
    public async Task TLS_needs_the_right_CA_and_name_and_is_never_skipped()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var otherKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var serverKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var ca = Authority(key);
        using var other = Authority(otherKey);
        var request = new CertificateRequest("CN=nats", serverKey, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(ca, ca.NotBefore, ca.NotAfter, [1]);
        var trusting = new NatsSettings { CaCertificate = ca.ExportCertificatePem() };

        await _server.StartAsync();
        await _server.CreateStreamAsync();
        Assert.That(await ErrorAsync(trusting), Does.EndWith("the server does not offer TLS"));
        Assert.That(await ErrorAsync(new(), _server.Url.Replace("nats:", "tls:", StringComparison.Ordinal)), Does.EndWith("the server does not offer TLS"));
        await _server.KillAsync();
        await _server.StartAsync($$"""
            tls {
              cert_file: "{{_server.Write("cert.pem", certificate.ExportCertificatePem())}}"
              key_file: "{{_server.Write("key.pem", serverKey.ExportECPrivateKeyPem())}}"
              timeout: 30
            }
            """);
        Assert.That(await ErrorAsync(trusting), Is.Empty);
        Assert.That(await ErrorAsync(new()), Does.Contain("certificate"));
        Assert.That(await ErrorAsync(new() { CaCertificate = other.ExportCertificatePem() }), Does.Contain("certificate"));
        Assert.That(await ErrorAsync(trusting, ByName), Does.Contain("NameMismatch"));
    }

    [Test]
    public async Task A_name_of_this_host_needs_the_flag()
    {
        await _server.StartAsync();
        await using var publisher = new NatsPublisher(HookOf(new(), ByName) with { AllowsLocal = false }, _sender, TimeProvider.System);
        Assert.That((await publisher.PublishAsync(Event(1), Cluster, default)).Error, Does.Contain("only a webhook created with --allow-local"));
    }

    private string ByName => _server.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);

    private async Task<string> ErrorAsync(NatsSettings settings, string? url = null)
    {
        await using var publisher = PublisherOf(settings, url);
        return (await publisher.PublishAsync(Event(1), Cluster, default)).Error;
    }

    private NatsPublisher PublisherOf(NatsSettings settings, string? url = null) =>
        new(HookOf(settings, url ?? _server.Url), _sender, TimeProvider.System);

    private static EventWebhook HookOf(NatsSettings settings, string url)
    {
        var hook = new EventWebhook
        {
            Id = HookId.From("hook1"), Name = "queue", Url = url, Events = ["*"], AllowsLocal = true, Target = WebhookTarget.Nats, Nats = settings,
        };
        EventWebhookValidator.Check(hook);
        return hook;
    }

    private static ClusterEvent Event(ulong index, int size = 1) => new()
    {
        Cursor = new EventCursor { Index = index }, At = DateTimeOffset.UnixEpoch, Type = "task", Action = "failed", Subject = "t1",
        Attributes = StringMap.Empty.Add("error", new string('x', size)),
    };

    private static X509Certificate2 Authority(ECDsa key)
    {
        var request = new CertificateRequest("CN=test CA", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
    }

    private static string Jwt(KeyPair issuer, KeyPair subject, string type, string more)
    {
        var claims = $$$"""{"jti":"1","iat":1,"iss":"{{{issuer.GetPublicKey()}}}","sub":"{{{subject.GetPublicKey()}}}","nats":{"type":"{{{type}}}"{{{more}}},"version":2}}""";
        var signed = Base64Url.EncodeToString("""{"typ":"JWT","alg":"ed25519-nkey"}"""u8) + "." + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims));
        var signature = new byte[64];
        issuer.Sign(Encoding.ASCII.GetBytes(signed), signature);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }
}
