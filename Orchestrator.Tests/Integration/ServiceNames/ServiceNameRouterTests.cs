using System.Net;
using Orchestrator.Tests.Support.Networks;
using static Orchestrator.Tests.Support.ServiceNames.ServiceNameSample;

namespace Orchestrator.Tests.Integration.ServiceNames;

/// <summary>Service names in real routers, without daemons. Each task listens on port 80.</summary>
[Category("Lab"), Category("Component")]
internal sealed class ServiceNameRouterTests
{
    private const string Refused = "ConnectionRefused";

    [Test]
    public async Task A_name_maps_ports_over_two_services_and_follows_its_updates()
    {
        await using var lab = await RouterLab.CreateAsync(2);
        lab.AddNetwork(1, RouterLab.Network);
        lab.AddService("blue", RouterLab.Network);
        lab.AddService("green", RouterLab.Network);
        MappedPort[] ports = [new() { Port = 81, TargetPort = 80 }, new() { Port = 82, TargetPort = 80, Protocol = PortProtocol.Udp }];
        lab.Names["shop"] = Name(["blue", "green"], ports);
        var blue = await lab.StartAsync(1, "blue", RouterLab.Network);
        var green = await lab.StartAsync(2, "green", RouterLab.Network);

        // The caller is a backend too, so every other connection is a hairpin.
        foreach (var address in new[] { Address, Address6 })
        {
            Assert.That(await AskTwiceAsync(address, 81), Is.EqualTo("blue.11 green.12"), address);
            Assert.That(await AskTwiceAsync(address, 80), Is.EqualTo($"{Refused} {Refused}"), address);
        }

        using var udp = blue.Space.Udp();
        await udp.ConnectAsync(IPEndPoint.Parse($"{Address}:82"));
        var other = (await RouterLab.SayAsync(udp)).StartsWith("blue", StringComparison.Ordinal) ? "green" : "blue";
        await SetAsync(Name([other], ports));
        Assert.That(await RouterLab.SayAsync(udp), Does.StartWith(other), "a steady UDP sender");

        await SetAsync(Name(["green"], ports));
        foreach (var (port, expected) in new[] { (81, Refused), (80, "green.12") })
        {
            var policy = new NetworkPolicy { RestrictsCallers = true, AllowFrom = [new AllowedCaller { Service = new("blue"), Port = port }] };
            lab.Services["green"] = lab.Services["green"] with { Policy = policy };
            await lab.TellAsync();
            Assert.That(await RouterLab.AskAsync(blue.Space, Address, 81), Does.StartWith(expected), $"allowed to port {port}");
        }

        var sticky = Name(["blue", "green"], ports);
        await SetAsync(sticky with { Spec = sticky.Spec with { BySource = true } });
        Assert.That(await AskTwiceAsync(Address, 81), Is.AnyOf("blue.11 blue.11", "green.12 green.12"));

        green.Row = green.Row with { IsReady = false };
        await SetAsync(Name(["blue", "green"]));
        Assert.That(await AskTwiceAsync(Address, 80), Is.EqualTo("blue.11 blue.11"), "without a port map");
        await SetAsync(Name(["green"], ports));
        Assert.That(await RouterLab.AskAsync(blue.Space, Address, 81), Is.EqualTo(Refused), "without a ready task");

        Task SetAsync(RoutedName name)
        {
            lab.Names["shop"] = name;
            return lab.TellAsync();
        }

        async Task<string> AskTwiceAsync(string address, int port)
        {
            string[] answers = [await RouterLab.AskAsync(blue.Space, address, port), await RouterLab.AskAsync(blue.Space, address, port)];
            return string.Join(' ', answers.Select(answer => answer.Split(' ')[0]).Order(StringComparer.Ordinal));
        }
    }
}
