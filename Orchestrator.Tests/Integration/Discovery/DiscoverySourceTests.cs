using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Plugins;
using Orchestrator.NodeAgent.Discovery;

namespace Orchestrator.Tests.Integration.Discovery;

/// <summary>The built-in clients against real servers, with TLS and credentials.</summary>
[Category("Long")]
internal sealed class DiscoverySourceTests
{
    private static readonly ManagerRegistration Entry = new("n1", "192.0.2.1:2377");

    [Test]
    public async Task Etcd_works_with_client_certificates_a_password_and_expiring_tokens()
    {
        await using var server = new DiscoveryServer();
        var tls = server.WriteCertificates();
        await server.StartEtcdAsync(tls: true, "--client-cert-auth", "--trusted-ca-file", server.PathOf("ca.pem"), "--bcrypt-cost", "4");
        await EtcdctlAsync(server, "user", "add", "root:hunter2");
        await EtcdctlAsync(server, "role", "add", "root");
        await EtcdctlAsync(server, "user", "grant-role", "root", "root");
        await EtcdctlAsync(server, "auth", "enable");
        string[] login = ["username=root", $"password-file={server.PathOf("password")}"];
        var source = await CheckAsync("etcd", server, tls, login, server.PathOf("password"));

        // Changing the password invalidates the token that the client holds.
        await EtcdctlAsync(server, "--user", "root:hunter2", "put", "/blue/managers/junk", "not an address");
        var passwd = await Programs.RunAsync("sh",
            ["-c", "echo other | \"$@\"", "sh", .. Etcdctl(server), "--user", "root:hunter2", "user", "passwd", "root", "--interactive=false"]);
        passwd.Succeeded();
        await File.WriteAllTextAsync(server.PathOf("password"), "other");
        Assert.That((await source.ListAsync(default)).Ignored, Does.StartWith("1 of 1"));
    }

    [Test]
    public async Task Consul_works_with_client_certificates_and_a_token()
    {
        await using var server = new DiscoveryServer();
        var tls = server.WriteCertificates();
        await server.StartConsulAsync(masterToken: "hunter2");
        await CheckAsync("consul", server, tls, [$"token-file={server.PathOf("token")}"], server.PathOf("token"));
    }

    [Test]
    public async Task Consul_is_reached_by_name_and_its_folder_key_is_not_an_entry()
    {
        await using var server = new DiscoveryServer();
        await server.StartConsulAsync();
        await Eventually.Get("a leader in Consul", () => Programs.RunAsync(
            "curl", "-sf", "--noproxy", "*", "-XPUT", $"http://{server.Address}/v1/kv/blue/managers/"), put => put.ExitCode == 0);
        var listed = await Source($"consul://localhost:{server.Address.Split(':')[1]}/blue").ListAsync(default);
        Assert.That((listed.Addresses.Length, listed.Ignored), Is.EqualTo((0, "")));
    }

    [Test]
    public async Task DNS_reads_both_address_families_and_SRV_answers_that_need_TCP()
    {
        await using var server = new DiscoveryServer();
        await server.StartDnsmasqAsync(
        [
            "--host-record=m.test,192.0.2.1,2001:db8::1", "--cname=alias.test,m.test", "--srv-host=_s._tcp.test,gone.test,1",
            "--srv-host=_ip._tcp.test,192.0.2.1,1",
            .. Enumerable.Range(1, 40).Select(port => $"--srv-host=_s._tcp.test,m.test,{port}"),
        ]);
        var option = $"server={server.Address}";

        Assert.That(await ListAsync(Source("dns://alias.test", option)), Is.EqualTo("192.0.2.1:2377 [2001:db8::1]:2377"));
        var srv = await Source("dns+srv://_s._tcp.test", option).ListAsync(default);
        Assert.That(srv.Addresses, Has.Length.EqualTo(80));
        Assert.That(srv.Ignored, Is.EqualTo("gone.test. has no address"));
        await FailsAsync(Source("dns+srv://_ip._tcp.test", option), "host name instead of an IP address");
        await FailsAsync(Source("dns://gone.test", option), "has no address");
        await FailsAsync(Source("dns://example.com", option), "REFUSED");
    }

    private static async Task<IDiscoverySource> CheckAsync(string scheme, DiscoveryServer server, string[] tls, string[] login, string secretFile)
    {
        using var hanging = new TcpListener(IPAddress.Loopback, 0);
        hanging.Start();
        var url = $"{scheme}://{server.Address}/blue";
        string[] options = [.. tls, .. login, "ttl=10s"];
        var source = Source($"{scheme}://{hanging.LocalEndpoint},{server.Address}/blue", options);
        var registry = (IManagerRegistry)source;
        await File.WriteAllTextAsync(secretFile, "hunter2\r\n", System.Text.Encoding.UTF8);
        await Eventually.Get("a registration", async () =>
        {
            try
            {
                return $"{await registry.RegisterAsync(Entry, default)}";
            }
            catch (DiscoveryException e)
            {
                return e.Message; // the server is still electing its leader
            }
        }, result => result == "True");
        Assert.That(await ListAsync(source), Is.EqualTo(Entry.Address));
        Assert.That(await ListAsync(Source($"{scheme}://{server.Address}/blu", options)), Is.Empty, "another prefix");

        await FailsAsync(Source(url, ["tls=true", .. login]), "certificate");
        await FailsAsync(Source(url, [tls[0], .. login]), server.Address);
        await File.WriteAllTextAsync(secretFile, "hunter3");
        await FailsAsync(Source(url, options), "status 4");
        await File.WriteAllTextAsync(secretFile, "hunter2");

        var restarted = (IManagerRegistry)Source(url, options);
        await restarted.RegisterAsync(Entry with { Address = "192.0.2.2:2377" }, default);
        Assert.That(await ListAsync(source), Is.EqualTo("192.0.2.2:2377"), "the new process replaces the entry");
        await restarted.DeregisterAsync(Entry, default);
        Assert.That(await ListAsync(source), Is.Empty);
        await registry.RegisterAsync(Entry, default);
        Assert.That(await ListAsync(source), Is.EqualTo(Entry.Address), "a deleted key is restored");

        await Eventually.Get("the expiry of the lease", () => ListAsync(source), listed => listed.Length == 0);
        await registry.RegisterAsync(Entry, default);
        Assert.That(await ListAsync(source), Is.EqualTo(Entry.Address), "an expired lease is replaced");
        await registry.DeregisterAsync(Entry, default);
        return source;
    }

    private static IDiscoverySource Source(string url, params string[] options) =>
        DiscoverySources.Create(DiscoverySettings.Parse(url).WithOptions(options), NoPlugins.Instance, TimeProvider.System);

    private static async Task<string> ListAsync(IDiscoverySource source) => string.Join(' ', (await source.ListAsync(default)).Addresses);

    private static Task FailsAsync(IDiscoverySource source, string message) => Assert.ThatAsync(
        () => source.ListAsync(default), Throws.TypeOf<DiscoveryException>().With.Message.Contains(message).And.Message.Not.Contains("hunter"));

    private static string[] Etcdctl(DiscoveryServer server) =>
    [
        DiscoveryServer.Require("etcdctl"), "--endpoints", $"https://{server.Address}", "--cacert", server.PathOf("ca.pem"),
        "--cert", server.PathOf("cert.pem"), "--key", server.PathOf("key.pem"), "--dial-timeout", "30s", "--command-timeout", "30s",
    ];

    private static async Task EtcdctlAsync(DiscoveryServer server, params string[] arguments)
    {
        string[] command = [.. Etcdctl(server), .. arguments];
        (await Programs.RunAsync(new ProcessStartInfo(command[0], command[1..]))).Succeeded();
    }
}
