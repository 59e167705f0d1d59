using System.Globalization;
using System.Net;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

/// <summary>DNS through the router's real rules, between a task and the network helper.</summary>
[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class NamesRouterTests
{
    [Test]
    public async Task The_helper_answers_queries_to_the_gateway_and_to_the_hosts_DNS_server()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddNetwork(2, "inner", isInternal: true);
        lab.AddService("web", RouterLab.Network);
        lab.AddService("vault", "inner");
        var web = await lab.StartAsync(1, "web", RouterLab.Network);
        var vault = await lab.StartAsync(1, "vault", "inner");
        using var server = lab.ClientSpace.Udp();
        server.Bind(new IPEndPoint(IPAddress.Any, 53));
        _ = AnswerAsync();

        // For a container that is not a task, the engine queries the host's DNS servers from inside the container.
        var (webAddress, vaultAddress) = (lab.Services["web"].Endpoints[0].Address, lab.Services["vault"].Endpoints[0].Address);
        foreach (var resolver in new[] { "10.0.1.1", "127.0.0.11", RouterLab.Client })
        {
            Assert.That(await QueryAsync(web.Space, resolver, "web"), Is.EqualTo($"{webAddress} 600"), resolver);
            Assert.That(await QueryAsync(web.Space, resolver, "example.com"), Is.EqualTo("192.0.2.77 60"), resolver);
            Assert.That(await QueryAsync(web.Space, resolver, "vault"), Is.EqualTo("192.0.2.77 60"), resolver);
        }
        Assert.That(await QueryAsync(vault.Space, RouterLab.Client, "vault"), Is.EqualTo($"{vaultAddress} 600"));
        Assert.That(await QueryAsync(vault.Space, RouterLab.Client, "example.com"), Is.EqualTo("reason 5"));
        Assert.That(await QueryAsync(vault.Space, "127.0.0.11", "example.com"), Is.EqualTo("reason 5"));

        // The nftables backend of Engine 29 translates the address like this; the others use the same priority.
        await lab.RunAsync($"/proc/{web.Process.Id}/ns/net", "nft", """
            table ip docker-dns {
                chain dns { type nat hook output priority -100
                    ip daddr 127.0.0.11 meta l4proto { tcp, udp } th dport 53 dnat to 127.0.0.11:9
                }
            }
            """);
        Assert.That(await QueryAsync(web.Space, "127.0.0.11", "web"), Is.EqualTo($"{webAddress} 600"));
        using var limit = new CancellationTokenSource(Eventually.Patience);
        using var stream = web.Space.Tcp();
        await stream.ConnectAsync(IPEndPoint.Parse("127.0.0.11:53"), limit.Token);
        await DnsStream.WriteAsync(stream, DnsMessages.Ask("web", DnsMessages.A), limit.Token);
        Assert.That(
            DnsMessages.Read((await DnsStream.ReadAsync(stream, limit.Token))!).Records.Single(),
            Is.EqualTo($"{webAddress} 600"));

        async Task AnswerAsync()
        {
            var buffer = new byte[512];
            while (true)
            {
                var received = await server.ReceiveFromAsync(buffer, new IPEndPoint(IPAddress.Any, 0));
                await server.SendToAsync(
                    DnsMessages.Reply(buffer[..received.ReceivedBytes], 0, "192.0.2.77"), received.RemoteEndPoint);
            }
        }
    }

    [Test]
    public async Task A_tasks_own_servers_are_queried_from_its_own_network()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddNetwork(2, "inner", isInternal: true);
        var web = await lab.StartAsync(1, "web", RouterLab.Network);
        var vault = await lab.StartAsync(1, "vault", "inner");
        var peer = await lab.StartAsync(1, "dns", "inner");
        await using var outside = NameServer.Start(lab.ClientSpace, RouterLab.Client, "192.0.2.77");
        await using var sidecar = NameServer.Start(web.Space, "127.0.0.1", "192.0.2.88");
        await using var service = NameServer.Start(peer.Space, peer.Address, "192.0.2.99");

        Assert.That(await ResolveAsync(web, "127.0.0.11", "127.0.0.1"), Does.StartWith("192.0.2.88 "));
        Assert.That(await ResolveAsync(vault, peer.Address), Does.StartWith("192.0.2.99 "));

        // The router sends queries for the host's own server back to the helper.
        Assert.That(await ResolveAsync(web, RouterLab.Client), Does.StartWith("192.0.2.77 "));
        Assert.That(await ResolveAsync(vault, RouterLab.Client), Is.EqualTo("reason 5"));

        async Task<string> ResolveAsync(LabTask task, params string[] servers)
        {
            task.Row = task.Row with { Nameservers = [.. servers] };

            // As in the process runtime, the thread that is registered ends before the first query.
            NamespaceThread.Run($"/proc/{task.Process.Id}/ns/net", () => new ClientNamespaces(lab.Hosts[0].Settings.DnsTableFile).Add(
                task.Row.Id.Value, IPAddress.Parse(task.Address),
                int.Parse(Path.GetFileName(new FileInfo("/proc/thread-self").LinkTarget)!, CultureInfo.InvariantCulture)));
            await lab.TellAsync();
            return await QueryAsync(task.Space, "127.0.0.11", "example.com");
        }
    }

    private static async Task<string> QueryAsync(NetworkSpace source, string server, string name)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        using var socket = source.Udp();
        await socket.ConnectAsync(IPEndPoint.Parse($"{server}:53"), limit.Token);
        await socket.SendAsync(DnsMessages.Ask(name, DnsMessages.A), limit.Token);
        var buffer = new byte[512];
        var reply = buffer[..await socket.ReceiveAsync(buffer, limit.Token)];
        return DnsMessages.Read(reply) is { Records: [_, ..] records }
            ? string.Join(',', records)
            : $"reason {reply[3] & 15}";
    }
}
