using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Integration.Networks;

[NonParallelizable]
[Category("Lab"), Category("Component")]
public sealed class NetlinkMonitorTests
{
    [Test]
    public async Task Every_change_that_needs_a_repair_is_counted()
    {
        await using var lab = await RouterLab.CreateAsync(hosts: 1);
        var space = lab.Hosts[0].Path;
        using var routing = NetlinkMonitor.ForRouting(space);
        using var rules = NetlinkMonitor.ForNftables(space);
        string[] changes =
        [
            "ip link set lo mtu 9000", "ip addr add 198.51.100.1/32 dev lo", "ip route add blackhole 203.0.113.0/24",
            "ip route add blackhole 2001:db8::/64", "ip rule add table 7", "ip -6 rule add table 7",
            "nft add table inet other", "nft flush ruleset",
            Toggle("ipv4/ip_forward"), Toggle("ipv6/conf/all/forwarding"), Toggle("ipv4/conf/lo/rp_filter"),
        ];
        foreach (var change in changes)
        {
            await Eventually.Get("no notifications", () => Task.FromResult(routing.Drain() + rules.Drain()), count => count == 0);
            await lab.RunAsync(space, "sh", "-c", change);
            Assert.That(routing.Drain() + rules.Drain(), Is.Positive, change);
        }

        await lab.RunAsync(space, "sh", "-c", "seq -f 'route add blackhole 2001:db8:1::%g' 5000 | ip -batch -");
        Assert.That(routing.Drain(), Is.Null, "after an overflow");

        static string Toggle(string sysctl) => $"cd /proc/sys/net; echo $((!$(cat {sysctl}))) >{sysctl}";
    }

    [Test]
    public void Without_a_subscription_the_count_is_unknown()
    {
        using var monitor = NetlinkMonitor.ForRouting("/nonexistent");
        Assert.That(monitor.Drain(), Is.Null);
    }
}
