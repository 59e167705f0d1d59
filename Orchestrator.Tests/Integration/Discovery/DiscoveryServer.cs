using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Tests.Integration.Discovery;

/// <summary>A real etcd, Consul, ZooKeeper or dnsmasq on loopback. It loses its data when it stops.</summary>
internal sealed class DiscoveryServer : IAsyncDisposable
{
    private const string ZooKeeperJar = "/usr/share/java/zookeeper.jar";

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = ReservedPort.Next(4);
    private Process? _process;

    public string Address => $"127.0.0.1:{_ports[0]}";

    public string PathOf(string name) => _directory.Child(name);

    /// <param name="tls">requires <see cref="WriteCertificates"/></param>
    public Task StartEtcdAsync(bool tls = false, params string[] more)
    {
        var url = $"{(tls ? "https" : "http")}://{Address}";
        var peer = $"http://127.0.0.1:{_ports[1]}";
        string[] certificates = tls ? ["--cert-file", PathOf("cert.pem"), "--key-file", PathOf("key.pem")] : [];
        return StartAsync(
        [
            Require("etcd"), "--data-dir", PathOf("data"), "--listen-client-urls", url, "--advertise-client-urls", url,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"default={peer}",
            .. certificates, .. more,
        ]);
    }

    /// <param name="masterToken">turns on ACLs, and TLS with client certificates</param>
    public async Task StartConsulAsync(string? masterToken = null)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "consul");
        if (cached.ExitCode != 0)
            Assert.Ignore($"needs consul: {cached.Errors.Trim()}");
        var (http, https) = masterToken is null ? (_ports[0], -1) : (-1, _ports[0]);
        var security = masterToken is null ? "" : $$"""
            "ca_file": "{{PathOf("ca.pem")}}", "cert_file": "{{PathOf("cert.pem")}}", "key_file": "{{PathOf("key.pem")}}",
            "verify_incoming_https": true, "primary_datacenter": "dc1",
            "acl": {"enabled": true, "default_policy": "deny", "tokens": {"master": "{{masterToken}}"} },
            """;
        // Without disable_update_check, Consul would contact its maker.
        await File.WriteAllTextAsync(PathOf("consul.json"), $$"""
            { {{security}} "disable_update_check": true, "bind_addr": "127.0.0.1", "connect": {"enabled": false},
              "ports": {"http": {{http}}, "https": {{https}}, "dns": -1, "grpc": -1, "serf_wan": -1,
                        "serf_lan": {{_ports[1]}}, "server": {{_ports[2]}} } }
            """);
        await StartAsync([Path.Combine(cached.Output.Trim(), "consul"), "agent", "-dev", "-config-file", PathOf("consul.json")]);
    }

    /// <param name="tls">requires <see cref="WriteCertificates"/></param>
    public async Task StartZooKeeperAsync(bool tls = false)
    {
        if (!File.Exists(ZooKeeperJar) || (await Programs.RunAsync("/usr/bin/python3", "-c", "import kazoo")).ExitCode != 0)
            Assert.Ignore("needs zookeeper and python3-kazoo");
        await File.WriteAllTextAsync(PathOf("zoo.cfg"), $"dataDir={PathOf("data")}\nadmin.enableServer=false\n" + (tls
            ? $"""
               secureClientPort={_ports[0]}
               secureClientPortAddress=127.0.0.1
               serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
               ssl.keyStore.location={PathOf("both.pem")}
               ssl.trustStore.location={PathOf("ca.pem")}
               """
            : $"clientPort={_ports[0]}\nclientPortAddress=127.0.0.1"));
        await StartAsync(
        [
            Require("java"), "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dzookeeper.jmx.log4j.disable=true",
            "-cp", string.Join(':', Directory.GetFiles("/usr/share/java", "netty-*.jar").Prepend(ZooKeeperJar)),
            "org.apache.zookeeper.server.ZooKeeperServerMain", PathOf("zoo.cfg"),
        ]);
    }

    /// <summary>Replaces a running one. It serves only <c>.test</c>, and forwards nothing.</summary>
    public Task StartDnsmasqAsync(IEnumerable<string> records) => StartAsync(
    [
        Require("dnsmasq"), "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/test/",
        "--bind-interfaces", "--listen-address=127.0.0.1", $"--port={_ports[0]}", .. records,
    ]);

    /// <summary>Writes ca.pem, and cert.pem with key.pem (together in both.pem) for servers and clients.</summary>
    /// <returns>the discovery options that use them</returns>
    public string[] WriteCertificates()
    {
        var now = TimeProvider.System.GetUtcNow();
        using var caKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var caRequest = new CertificateRequest("CN=store-ca", caKey, HashAlgorithmName.SHA256);
        caRequest.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var ca = caRequest.CreateSelfSigned(now.AddDays(-2), now.AddDays(2));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("O=store", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(ca, now.AddDays(-1), now.AddDays(1), [1]);
        File.WriteAllText(PathOf("ca.pem"), ca.ExportCertificatePem());
        File.WriteAllText(PathOf("cert.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(PathOf("key.pem"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(PathOf("both.pem"), $"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n");
        return [$"ca-file={PathOf("ca.pem")}", $"cert-file={PathOf("cert.pem")}", $"key-file={PathOf("key.pem")}"];
    }

    public async Task StopAsync()
    {
        if (_process is null)
            return;
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
        if (Directory.Exists(PathOf("data")))
            Directory.Delete(PathOf("data"), recursive: true);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
    }

    public static string Require(string program)
    {
        var path = Programs.Find(program);
        if (path is null)
            Assert.Ignore($"needs {program}");
        return path!;
    }

    private async Task StartAsync(string[] command)
    {
        await StopAsync();
        var process = _process = Process.Start("/bin/sh", ["-c", """exec "$@" >>"$0" 2>&1""", PathOf("log"), .. command]);
        await Eventually.Get($"the port of {command[0]}", async () =>
        {
            if (process.HasExited)
                Assert.Fail($"{command[0]} exited: {await File.ReadAllTextAsync(PathOf("log"))}");
            using var client = new TcpClient();
            var connecting = client.ConnectAsync(IPAddress.Loopback, _ports[0]);
            await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return connecting.IsCompletedSuccessfully;
        }, open => open);
    }
}
