using System.Net;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>Limits the bandwidth of local tasks. Each limited direction has an <c>ifb</c> device with a token bucket,
/// and the task's interfaces redirect their packets to it. <see cref="ShapingDevices"/> names a task's ingress and
/// egress device after its lowest IPv4 address. This class redirects existing interfaces; <see cref="Connector"/>
/// redirects new ones. Not thread-safe.</summary>
/// <param name="routerNamespace">path of the node's network namespace for overlay traffic</param>
internal sealed class BandwidthShaper(NetworkTools tools, string routerNamespace)
{
    private static readonly ImmutableArray<string> Ip = ["ip", "-batch", "-"];

    /// <summary>Prints the first missing kernel module. Runs in a temporary network namespace.</summary>
    private static readonly ImmutableArray<string> KernelFeatureCheck =
    [
        "unshare", "--net", "--", "sh", "-c", """
            need() { what=$1; shift; "$@" >/dev/null 2>&1 || { echo "$what"; exit; }; }
            need 'the kernel module ifb' ip link add probe type ifb
            need 'the kernel module sch_tbf' tc qdisc add dev probe root tbf rate 1mbit burst 9000 limit 90000
            need 'the kernel module sch_ingress' tc qdisc add dev lo clsact
            need 'the kernel module cls_u32' tc filter add dev lo ingress u32 match u32 0 0 classid 1:1
            need 'the kernel module act_mirred' \
              tc filter add dev lo ingress u32 match u32 0 0 action mirred egress redirect dev probe
            """,
    ];

    /// <summary>By device, the <c>tc</c> command that set its token bucket; null if the state is unknown.</summary>
    private Dictionary<string, string>? _buckets;

    /// <summary>Some obsolete devices remain, because an exited task's interface still redirects to them.</summary>
    private bool _hasObsoleteDevices;
    private bool _isSupported;

    /// <summary>Discards the cached state, because the network namespace may have been recreated.</summary>
    internal void Invalidate() => _buckets = null;

    /// <param name="allTaskAddresses">the addresses of each task of this node, whether it is limited or not</param>
    /// <exception cref="NetworkException">the limits may not be in force; the next call starts over</exception>
    internal async Task ApplyAsync(
        ImmutableArray<TaskWithPolicy> tasks, IEnumerable<IPAddress[]> allTaskAddresses, int mtu, CancellationToken ct)
    {
        var desired = BucketsOf(tasks, mtu);
        if (!_hasObsoleteDevices && _buckets?.Count == desired.Count && desired.All(_buckets.Contains))
            return;
        var applied = _buckets ?? [];
        _buckets = null;
        if (desired.Count > 0)
            await RequireSupportAsync(ct);

        var devicesByAddress = DevicesByAddress(tasks, allTaskAddresses);
        var (existingDevices, addressesByInterface) = await ListAsync(ct);
        var newlyLimited = desired.Keys.Except(applied.Keys);
        await RunAsync(Ip, desired.Keys.Except(existingDevices).Select(device => $"link add {device} type ifb\n"), ct);
        await RunAsync(ShapingDevices.Tc, desired.Except(applied).Select(changedBucket => changedBucket.Value), ct);
        await RunAsync(Ip, newlyLimited.Select(device => $"link set {device} up\n"), ct);

        var obsolete = existingDevices.Except(desired.Keys).ToList();
        var toDelete = Deletable(obsolete, exitedAddresses: addressesByInterface.Values.Except(devicesByAddress.Keys));

        // A redirect to a deleted device drops all packets. So redirects are replaced before the deletion, and again
        // afterwards, because the network helper process may have connected another interface in between.
        var changed = newlyLimited.Concat(toDelete).Select(ShapingDevices.OfDevice).ToHashSet();
        await ReplaceRedirectsAsync(changed, devicesByAddress, desired, ct);
        if (toDelete.Count > 0)
        {
            await RunAsync(Ip, toDelete.Select(device => $"link del {device}\n"), ct);
            await ReplaceRedirectsAsync(changed, devicesByAddress, desired, ct);
        }
        (_buckets, _hasObsoleteDevices) = (desired, obsolete.Count > toDelete.Count);
    }

    /// <summary>Omits the devices of exited tasks that still have an interface, which redirects to them.</summary>
    private static List<string> Deletable(List<string> obsolete, IEnumerable<IPAddress> exitedAddresses)
    {
        var inUse = exitedAddresses.Select(address => ShapingDevices.Of([address])).ToHashSet();
        return obsolete.FindAll(device => !inUse.Contains(ShapingDevices.OfDevice(device)));
    }

    private async Task ReplaceRedirectsAsync(
        HashSet<ShapingDevices> changed, Dictionary<IPAddress, ShapingDevices> devicesByAddress,
        Dictionary<string, string> desired, CancellationToken ct)
    {
        if (changed.Count == 0)
            return;
        foreach (var (link, address) in (await ListAsync(ct)).Interfaces)
            if (devicesByAddress.TryGetValue(address, out var devices) && changed.Contains(devices))
                await RedirectOneAsync(link, devices.Redirect(link, exists: desired.ContainsKey), ct);
    }

    private static Dictionary<IPAddress, ShapingDevices> DevicesByAddress(
        ImmutableArray<TaskWithPolicy> tasks, IEnumerable<IPAddress[]> allTaskAddresses)
    {
        var byAddress = new Dictionary<IPAddress, ShapingDevices>();
        foreach (var addresses in tasks.Select(task => task.Addresses.ToArray()).Concat(allTaskAddresses))
            foreach (var address in addresses)
                byAddress.TryAdd(address, ShapingDevices.Of(addresses));
        return byAddress;
    }

    private static Dictionary<string, string> BucketsOf(ImmutableArray<TaskWithPolicy> tasks, int mtu)
    {
        var buckets = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var task in tasks)
        {
            var (devices, policy) = (ShapingDevices.Of(task.Addresses), task.Policy);
            if (policy.IngressBandwidth > 0)
                buckets[devices.In] = ShapingDevices.Bucket(devices.In, policy.IngressBandwidth, mtu);
            if (policy.EgressBandwidth > 0)
                buckets[devices.Out] = ShapingDevices.Bucket(devices.Out, policy.EgressBandwidth, mtu);
        }
        return buckets;
    }

    private async Task RedirectOneAsync(string link, string commands, CancellationToken ct)
    {
        try
        {
            await tools.RunAsync(routerNamespace, ShapingDevices.Tc, commands, ct);
        }
        catch (NetworkException)
        {
            // The failure is ignored if the interface is gone, which happens when its task's namespace is deleted.
            if ((await ListAsync(ct)).Interfaces.ContainsKey(link))
                throw;
        }
    }

    /// <summary>Runs only once a limit is needed, because it loads kernel modules.</summary>
    private async Task RequireSupportAsync(CancellationToken ct)
    {
        if (!_isSupported
            && (await tools.RunAsync("", KernelFeatureCheck, "", ct)).Trim() is { Length: > 0 } missing)
            throw new NetworkException($"this host lacks {missing}");
        _isSupported = true;
    }

    private async Task RunAsync(ImmutableArray<string> command, IEnumerable<string> lines, CancellationToken ct)
    {
        if (string.Concat(lines) is { Length: > 0 } input)
            await tools.RunAsync(routerNamespace, command, input, ct);
    }

    /// <returns>the <c>ifb</c> device names, and by interface name, the address of the connected task</returns>
    private async Task<(List<string> Devices, Dictionary<string, IPAddress> Interfaces)> ListAsync(CancellationToken ct)
    {
        using var links = JsonDocument.Parse(
            await tools.RunAsync(routerNamespace, ["ip", "-j", "link", "show"], "", ct));
        var (devices, interfaces) = (new List<string>(), new Dictionary<string, IPAddress>(StringComparer.Ordinal));
        foreach (var link in links.RootElement.EnumerateArray())
        {
            var name = link.TryGetProperty("ifname", out var text) ? text.GetString()! : "";
            if (name is ['b', 'i' or 'o', ..]) // ShapingDevices.In or Out
                devices.Add(name);
            else if (link.TryGetProperty("ifalias", out var alias)
                && Attachment.Parse(alias.GetString()!) is { } attachment)
                interfaces[name] = attachment.Address;
        }
        return (devices, interfaces);
    }
}
