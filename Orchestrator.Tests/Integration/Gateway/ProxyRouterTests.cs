using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Support.Networks;
using Orchestrator.Tests.Support.ServiceNames;

namespace Orchestrator.Tests.Integration.Gateway;

/// <summary>A real proxy in a real router, without daemons.</summary>
[Category("Lab"), Category("Component")]
[Category("Long")]
internal sealed class ProxyRouterTests
{
    private const string Url = "http://web.test/";

    [Test]
    public async Task A_single_host_serves_HTTPS_after_a_reboot_without_a_manager_and_keeps_no_proxy_when_it_leaves()
    {
        await using var lab = await CreateAsync(1);
        var host = lab.Hosts[0];
        await using var backend = await Backend.StartAsync(lab, 1);
        Assert.That((await lab.ClientSpace.WaitProxiedAsync(host.Address, Url)).Peer, Is.EqualTo("169.254.0.1"));
        Assert.That(File.GetUnixFileMode(Path.Combine(host.Settings.ProxyDirectory, ProxyFiles.Config)),
            Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = new CertificateRequest("CN=web.test", key, HashAlgorithmName.SHA256).CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        var http = lab.Services["web"].Http!;
        lab.Services["web"] = lab.Services["web"] with { Http = http with { Routes = [http.Routes[0] with { Tls = CertificateSource.Secret }] } };
        host.Network.Receive(lab.SetFor(host) with
        {
            Certificates = [new ServedCertificate { Host = "web.test", Chain = certificate.ExportCertificatePem(), PrivateKey = key.ExportPkcs8PrivateKeyPem() }],
        });
        var secure = await lab.ClientSpace.WaitProxiedAsync(host.Address6, "https://web.test/");
        Assert.That(secure.Headers["x-forwarded-for"], Is.EqualTo(RouterLab.Client6));

        await Eventually.True("the saved view", () => new ViewFile(host.Settings).Load() is { Certificates.IsEmpty: false });
        await host.StopAsync();
        await lab.LoseKernelStateAsync(host);
        Programs.Kill(Proxies(host).Single());
        Directory.Delete(host.Settings.ProxyDirectory, recursive: true);
        host.Start();
        using var client = lab.ClientSpace.ClientOf(host.Address, presented => presented.Thumbprint == certificate.Thumbprint);
        await Eventually.Get(
            "a response of the gateway, whose task is gone", () => client.GetAsync(new Uri("https://web.test/")), response => (int)response.StatusCode is 502 or 503);

        await host.Network.RemoveAsync(CancellationToken.None);
        await Eventually.True("no proxy", () => Proxies(host).IsEmpty);
        Assert.That(Directory.Exists(host.Settings.ProxyDirectory), Is.False);
    }

    [Test]
    public async Task The_proxy_reaches_a_task_over_an_encrypted_network()
    {
        const string program = "/usr/bin/wireguard-go";
        if (!File.Exists(program) || Programs.Find("wg") is null)
            Assert.Ignore("needs wireguard-go and wireguard-tools");
        await using var lab = await CreateAsync(2);
        foreach (var host in lab.Hosts)
        {
            await RouterLab.RestartAsync(host, settings => settings with
            {
                WireGuardProgram = program, TunnelDevice = $"sn1y{host.Number}p{Environment.ProcessId % 100000}",
            });
            await Eventually.True("a key", () => host.Network.Description.PublicKey.Length > 0);
        }
        await using var backend = await Backend.StartAsync(lab, 2);
        Assert.That((await lab.ClientSpace.WaitProxiedAsync(lab.Hosts[0].Address, Url)).Peer, Is.EqualTo("169.254.0.1"));
    }

    [Test]
    public async Task A_hung_proxy_delays_the_acknowledgement_but_not_the_routes_and_is_replaced()
    {
        await using var lab = await CreateAsync(1);
        var host = lab.Hosts[0];
        await using var backend = await Backend.StartAsync(lab, 1);
        await lab.ClientSpace.WaitProxiedAsync(host.Address, Url);
        var hung = Proxies(host).Single();
        Programs.Kill(hung, "STOP");
        lab.Services["web"] = lab.Services["web"] with { Ports = [new PortConfig { Published = 9000, Target = HttpBackend.Port }], BySource = true };

        // If the limit grew with the certificates, these would take it beyond the test's patience.
        host.Network.Receive(lab.SetFor(host) with
        {
            Certificates = [.. Enumerable.Range(0, 3000).Select(number => new ServedCertificate { Host = $"h{number}.test" })],
        });
        await Eventually.Get("the published port", () => lab.ClientSpace.FetchAsync(host.Address, "http://web:9000/ok"), text => text == "ok");
        Assert.That(host.Network.Applied < host.Told || !Programs.Runs(hung));

        await Eventually.True("the acknowledgement", () => host.Network.Applied == host.Told);
        Assert.That(Programs.Runs(hung), Is.False);
        await lab.ClientSpace.WaitProxiedAsync(host.Address, Url);
    }

    [Test]
    public async Task The_proxy_gets_a_new_allow_list_while_the_rest_of_a_change_fails()
    {
        await using var lab = await CreateAsync(1);
        var host = lab.Hosts[0];
        await using var backend = await Backend.StartAsync(lab, 1);
        await lab.ClientSpace.WaitProxiedAsync(host.Address, Url);
        var obstacle = Directory.CreateDirectory($"{host.Settings.DnsTableFile}.new");
        try
        {
            var web = lab.Services["web"];
            lab.Services["web"] = web with { Http = web.Http! with { Gateway = new GatewayPolicy { AllowedClients = ["198.51.100.0/24"] } } };
            lab.AddService("other", RouterLab.Network);
            host.Network.Receive(lab.SetFor(host));
            using var client = lab.ClientSpace.ClientOf(host.Address);
            await Eventually.Get("a refusal", () => client.GetAsync(new Uri(Url)), response => response.StatusCode == HttpStatusCode.Forbidden);
            await Eventually.True("the error", () => host.Network.Description.Error.Length > 0);
            Assert.That(host.Network.Applied, Is.LessThan(host.Told));
        }
        finally
        {
            obstacle.Delete();
        }
        await lab.TellAsync();
    }

    [Test]
    public async Task A_new_task_is_not_prepared_before_the_proxy_knows_it()
    {
        await using var lab = await CreateAsync(1);
        var host = lab.Hosts[0];
        await using var backend = await Backend.StartAsync(lab, 1);
        var proxy = Proxies(host).Single();
        var joined = new AssignedNetwork { Network = lab.Networks[RouterLab.Network], Address = "10.0.1.50" };
        var row = backend.Task.Row with
        {
            Id = new TaskId("next"), IsReady = false, Addresses = [new NetworkAddress { Network = joined.Network.Id, Address = joined.Address }],
        };
        Programs.Kill(proxy, "STOP");
        host.Network.Receive(lab.SetFor(host) with { Tasks = [backend.Task.Row, row] });
        await host.Network.PrepareAsync(new TaskNetworks(row.Id, [joined], null), CancellationToken.None).WaitAsync(Eventually.Patience);
        Assert.That(Programs.Runs(proxy), Is.False, "only the proxy that replaced the hung one can know the task");
    }

    [Test]
    public async Task An_open_connection_is_still_served_after_the_last_mesh_port_is_removed([Values] bool keepsDomain)
    {
        await using var lab = await CreateAsync(1);
        await using var backend = await Backend.StartAsync(lab, 1);
        var web = lab.Services["web"];
        var (address, caller) = (web.Endpoints[0].Address, backend.Task.Space);
        await caller.WaitProxiedAsync(address, "http://web:8080/");
        using var socket = caller.Tcp();
        await socket.ConnectAsync(IPAddress.Parse(address), HttpBackend.Port);
        using var reader = new StreamReader(new NetworkStream(socket));

        // The second request has begun, so a draining proxy does not close the connection as idle.
        await socket.SendAsync("GET /ok HTTP/1.1\r\nHost: web\r\n\r\nGET /ok HTTP/1.1\r\n"u8.ToArray());
        await Eventually.Get("the end of the first response's headers", () => reader.ReadLineAsync().WaitAsync(Eventually.Patience), line => line == "");
        lab.Services["web"] = web with { Http = keepsDomain ? web.Http! with { MeshPorts = [] } : null };
        await lab.TellAsync();
        await socket.SendAsync("Host: web\r\n\r\n"u8.ToArray());
        Assert.That(await reader.ReadLineAsync().WaitAsync(Eventually.Patience), Does.StartWith("okHTTP/1.1 200"));
        Assert.That((await caller.EchoAsync(address, "http://web:8080/")).IsProxied, Is.False);
    }

    [Test]
    public async Task A_program_keeps_port_80_and_a_proxy_that_does_not_start_keeps_no_task_from_joining()
    {
        await using var lab = await CreateAsync(1, proxy: "echo 'out of order' >&2; exit 1");
        var host = lab.Hosts[0];
        using var other = host.Space.Tcp();
        other.Bind(new IPEndPoint(IPAddress.Any, 80));
        other.Listen();
        await using var backend = await Backend.StartAsync(lab, 1);
        await Eventually.True("the error", () => host.Network.Description.ProxyError == "the proxy failed to start: out of order");
        Assert.That(host.Network.Description.Error, Is.Empty);
        Assert.That(host.Network.Description.PortConflicts.Single(), Does.StartWith("tcp/80 "));
        var address = lab.Services["web"].Endpoints[0].Address;
        await Eventually.Get("a direct call", () => backend.Task.Space.EchoAsync(address, "http://web:8080/"), echo => !echo.IsProxied);
    }

    [Test]
    public async Task A_connection_of_the_proxy_to_an_address_without_a_route_is_refused()
    {
        await using var lab = await CreateAsync(1);
        await lab.TellAsync();
        using var socket = new NetworkSpace(await lab.RouterOfAsync(lab.Hosts[0])).Tcp();
        socket.Bind(new IPEndPoint(IPAddress.Parse("169.254.0.1"), 0));
        using var limit = new CancellationTokenSource(Eventually.Patience);
        var error = await Assert.ThrowsAsync<SocketException>(async () => await socket.ConnectAsync(IPEndPoint.Parse("10.0.1.99:8080"), limit.Token));
        Assert.That(error!.SocketErrorCode, Is.EqualTo(SocketError.ConnectionRefused));
    }

    [Test]
    public async Task A_service_name_leads_through_the_mesh_and_its_allow_list()
    {
        await using var lab = await CreateAsync(1);
        lab.AddService("app", RouterLab.Network);
        lab.Names["shop"] = ServiceNameSample.Name(["web"], new MappedPort { Port = 81, TargetPort = HttpBackend.Port });
        await using var backend = await Backend.StartAsync(lab, 1);
        var caller = (await lab.StartAsync(1, "app", RouterLab.Network)).Space;
        var address = lab.Names["shop"].Address!;
        foreach (var text in new[] { address.Address, address.Address6 })
            Assert.That((await caller.WaitProxiedAsync(text, "http://shop:81/")).Headers["x-swarmnet-caller"], Is.EqualTo("app"));

        foreach (var (port, status) in new[] { (81, HttpStatusCode.Forbidden), (HttpBackend.Port, HttpStatusCode.OK) })
        {
            var policy = new NetworkPolicy { RestrictsCallers = true, AllowFrom = [new AllowedCaller { Service = new("app"), Port = port }] };
            lab.Services["web"] = lab.Services["web"] with { Policy = policy };
            await lab.TellAsync();
            using var client = caller.ClientOf(address.Address);
            using var response = await client.GetAsync(new Uri("http://shop:81/ok"));
            Assert.That(response.StatusCode, Is.EqualTo(status));
        }
    }

    /// <param name="proxy">a shell command to run instead of the proxy</param>
    private static async Task<RouterLab> CreateAsync(int hosts, string? proxy = null)
    {
        var lab = await RouterLab.CreateAsync(hosts);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("web", RouterLab.Network);
        lab.Services["web"] = lab.Services["web"] with
        {
            Http = new HttpService { Routes = [new HttpRoute { Host = "web.test", Port = HttpBackend.Port }], MeshPorts = [HttpBackend.Port] },
        };

        // The lab's script would move the proxy to the host's namespace. It stays root, to load a managed build anywhere.
        proxy ??= $"exec {Programs.Swarmnet} $(echo \"$@\" | sed 's/ --user=[0-9]*//')";
        foreach (var binary in lab.Hosts.Select(host => host.Settings.Binary))
            await File.WriteAllTextAsync(binary, (await File.ReadAllTextAsync(binary))
                .Replace("exec ", $"if [ \"$1\" = proxy ]; then {proxy}; fi\nexec ", StringComparison.Ordinal));
        return lab;
    }

    private static ImmutableArray<int> Proxies(LabHost host) => Programs.With($"proxy --directory={host.Settings.ProxyDirectory} ");

    private sealed record Backend(LabTask Task, Process Server) : IAsyncDisposable
    {
        public static async Task<Backend> StartAsync(RouterLab lab, int host)
        {
            var task = await lab.StartAsync(host, "web", RouterLab.Network);
            return new Backend(task, Process.Start("nsenter", [$"--net=/proc/{task.Process.Id}/ns/net", "env", "WHO=web", .. HttpBackend.Command]));
        }

        public async ValueTask DisposeAsync()
        {
            Server.Kill();
            await Server.WaitForExitAsync();
            Server.Dispose();
        }
    }
}
