using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Policies;

/// <summary>Limits the bandwidth of local tasks. Each limited direction has an <c>ifb</c> device with a token bucket,
/// and the task's interfaces redirect their packets to it. <see cref="ShapingDevices"/> is a task's pair of devices,
/// which are named after its lowest IPv4 address. This class redirects existing interfaces; <see cref="Connector"/>
/// redirects new ones. Not thread-safe.</summary>
/// <param name="routerNamespace">path of the node's network namespace for overlay traffic</param>
internal sealed class BandwidthShaper(NetworkTools tools, string routerNamespace)
{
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
        var buckets = BucketsOf(tasks, mtu);
        var isUnchanged = _buckets?.Count == buckets.Count && buckets.All(_buckets.Contains);
        if (isUnchanged && !_hasObsoleteDevices)
            return;
        var oldBuckets = _buckets ?? [];
        _buckets = null;
        if (buckets.Count > 0)
            await RequireSupportAsync(ct);

        var links = await NetworkLink.ListAsync(tools, routerNamespace, filter: [], ct);
        var existingDevices = links.Select(link => link.Name).Where(ShapingDevices.IsDevice).ToArray();
        var addedDevices = await AddOrUpdateDevicesAsync(buckets, oldBuckets, existingDevices, ct);

        var pairByAddress = PairByAddress(tasks, allTaskAddresses);
        var obsoleteDevices = existingDevices.Except(buckets.Keys).ToArray();
        var unusedDevices = WithoutDevicesOfExitedTasks(obsoleteDevices, links, pairByAddress);
        var changedPairs = addedDevices.Concat(unusedDevices).Select(ShapingDevices.OfDevice).ToHashSet();

        // A redirect to a deleted device drops all packets. So redirects are replaced before the deletion, and again
        // afterwards, because the network helper process may have connected another interface in between.
        await ReplaceRedirectsAsync(changedPairs, pairByAddress, buckets, ct);
        if (unusedDevices.Length > 0)
        {
            await RunAsync("ip", unusedDevices.Select(device => $"link del {device}\n"), ct);
            await ReplaceRedirectsAsync(changedPairs, pairByAddress, buckets, ct);
        }
        _buckets = buckets;
        _hasObsoleteDevices = obsoleteDevices.Length > unusedDevices.Length;
    }

    /// <returns>the devices that had no known bucket, so that interfaces may not redirect to them yet</returns>
    private async Task<string[]> AddOrUpdateDevicesAsync(
        Dictionary<string, string> buckets, Dictionary<string, string> oldBuckets, string[] existingDevices,
        CancellationToken ct)
    {
        var addedDevices = buckets.Keys.Except(oldBuckets.Keys).ToArray();
        await RunAsync("ip", buckets.Keys.Except(existingDevices).Select(name => $"link add {name} type ifb\n"), ct);
        await RunAsync("tc", buckets.Except(oldBuckets).Select(changedBucket => changedBucket.Value), ct);
        await RunAsync("ip", addedDevices.Select(name => $"link set {name} up\n"), ct);
        return addedDevices;
    }

    /// <summary>An exited task may still have interfaces, which redirect to its devices. Which of their addresses is
    /// that task's lowest is no longer known, so each is tried.</summary>
    private static string[] WithoutDevicesOfExitedTasks(
        string[] devices, NetworkLink[] links, Dictionary<IPAddress, ShapingDevices> pairByAddress)
    {
        var exitedAddresses = AddressByInterface(links).Values.Except(pairByAddress.Keys);
        var pairsInUse = exitedAddresses.Select(address => ShapingDevices.Of([address])).ToHashSet();
        return Array.FindAll(devices, device => !pairsInUse.Contains(ShapingDevices.OfDevice(device)));
    }

    private async Task ReplaceRedirectsAsync(
        HashSet<ShapingDevices> changedPairs, Dictionary<IPAddress, ShapingDevices> pairByAddress,
        Dictionary<string, string> buckets, CancellationToken ct)
    {
        if (changedPairs.Count == 0)
            return;
        foreach (var (link, address) in await ListInterfacesAsync(ct))
            if (pairByAddress.TryGetValue(address, out var pair) && changedPairs.Contains(pair))
                await RedirectOneAsync(link, pair.Redirect(link, exists: buckets.ContainsKey), ct);
    }

    private static Dictionary<IPAddress, ShapingDevices> PairByAddress(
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
            var (pair, policy) = (ShapingDevices.Of(task.Addresses), task.Policy);
            if (policy.IngressBandwidth > 0)
                buckets[pair.In] = ShapingDevices.Bucket(pair.In, policy.IngressBandwidth, mtu);
            if (policy.EgressBandwidth > 0)
                buckets[pair.Out] = ShapingDevices.Bucket(pair.Out, policy.EgressBandwidth, mtu);
        }
        return buckets;
    }

    private async Task RedirectOneAsync(string link, string commands, CancellationToken ct)
    {
        try
        {
            await tools.BatchAsync(routerNamespace, "tc", commands, ct);
        }
        catch (NetworkException)
        {
            // The failure is ignored if the interface is gone, which happens when its task's namespace is deleted.
            if ((await ListInterfacesAsync(ct)).ContainsKey(link))
                throw;
        }
    }

    /// <summary>Runs only once a limit is needed, because it loads kernel modules.</summary>
    private async Task RequireSupportAsync(CancellationToken ct)
    {
        if (!_isSupported && (await tools.RunAsync("", KernelFeatureCheck, ct)).Trim() is { Length: > 0 } missing)
            throw new NetworkException($"this host lacks {missing}");
        _isSupported = true;
    }

    private Task RunAsync(string program, IEnumerable<string> lines, CancellationToken ct) =>
        tools.BatchAsync(routerNamespace, program, string.Concat(lines), ct);

    private async Task<Dictionary<string, IPAddress>> ListInterfacesAsync(CancellationToken ct) =>
        AddressByInterface(await NetworkLink.ListAsync(tools, routerNamespace, filter: [], ct));

    /// <summary>For each interface that leads to a task, that task's address.</summary>
    private static Dictionary<string, IPAddress> AddressByInterface(NetworkLink[] links)
    {
        var addresses = new Dictionary<string, IPAddress>(StringComparer.Ordinal);
        foreach (var link in links)
            if (Attachment.Parse(link.Alias) is { } attachment)
                addresses[link.Name] = attachment.Address;
        return addresses;
    }
}
