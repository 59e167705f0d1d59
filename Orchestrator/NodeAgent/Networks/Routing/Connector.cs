using System.Collections.Concurrent;
using System.Net.NetworkInformation;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Policies;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Connects containers and processes to overlay networks, by veth pairs that end in the router: the node's
/// network namespace for overlay traffic. The only state is in the kernel: each interface's alias is its serialized
/// <see cref="Attachment"/>, and <see cref="RepairAsync"/> derives the nftables sets from the interfaces.</summary>
/// <param name="routerNetns">path of the router's network namespace</param>
/// <param name="hostPid">a PID in the host's network namespace, where Docker expects a new interface to be</param>
public sealed class Connector(NetworkTools tools, string routerNetns, int hostPid) : IDisposable
{
    private readonly SemaphoreSlim _repairing = new(1);
    private readonly Lock _lock = new();

    /// <summary>Caches attachments by endpoint until the engine's next call, which usually follows at once.</summary>
    private readonly ConcurrentDictionary<string, Attachment> _created = new();

    private Task? _queuedRepair;

    /// <summary>Creates the interface that the engine will move into a container.</summary>
    /// <param name="mac">the address that the user requested; null for any</param>
    /// <returns>the interface's hardware address, <c>02:42:0a:00:01:05</c></returns>
    /// <exception cref="NetworkException">creation failed and was rolled back</exception>
    public async Task<string> JoinAsync(
        string endpointId, Attachment attachment, PhysicalAddress? mac, CancellationToken ct)
    {
        var pair = VethPair.OfContainer(endpointId, hostPid, attachment);
        if (mac is not null)
            pair = pair with { Mac = string.Join(':', mac.GetAddressBytes().Select(part => $"{part:x2}")) };
        await CreateAsync(pair, innerCommands: "", ct);
        _created[endpointId] = attachment;
        return pair.Mac;
    }

    /// <summary>Connects the network namespace of the given process to its networks, as eth0, eth1, ….</summary>
    /// <exception cref="NetworkException">the namespace cannot be connected</exception>
    public async Task JoinAsync(TaskId task, int pid, ImmutableArray<Attachment> attachments, CancellationToken ct)
    {
        var redirects = attachments.Where(attachment => attachment.HasDefaultRoute)
            .Select(main => tools.NftAsync(NetnsOf(pid), ResolverRedirect.Add(main.Address, main.Gateway), ct));
        await Task.WhenAll([AddAllAsync(task, pid, attachments, ct), .. redirects]);
    }

    private async Task AddAllAsync(TaskId task, int pid, ImmutableArray<Attachment> attachments, CancellationToken ct)
    {
        foreach (var (index, attachment) in attachments.Index())
        {
            var pair = VethPair.OfProcess(task, index, pid, attachment);
            await CreateAsync(pair, pair.InnerCommands(), ct);
        }

        // The namespace inherits the host's rp_filter. Strict mode drops translated packets on the other interfaces.
        if (attachments.Length > 1)
            await tools.RunAsync(NetnsOf(pid), ["sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter"], ct);
    }

    /// <returns>null if the container has not joined, or has left</returns>
    public async Task<Attachment?> FindAsync(string endpointId, CancellationToken ct)
    {
        if (_created.TryRemove(endpointId, out var created))
            return created;
        var links = await LinksAsync(ct);
        return links.GetValueOrDefault(VethPair.OuterName(endpointId)) is { } alias ? Attachment.Parse(alias) : null;
    }

    /// <returns>the 12-character endpoint IDs of all containers that are on a network here</returns>
    public async Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) =>
        [.. (await LinksAsync(ct)).Keys.Select(name => name[1..])]; // without VethPair.Prefix

    /// <summary>Removes the container's interface, if it has one.</summary>
    public Task LeaveAsync(string endpointId, CancellationToken ct)
    {
        _created.TryRemove(endpointId, out _);
        return DeleteLinksAsync(VethPair.OuterName(endpointId), ct);
    }

    /// <summary>Disconnects the task's process from all its networks, if it has any.</summary>
    public Task LeaveAsync(TaskId task, CancellationToken ct) => DeleteLinksAsync(VethPair.OuterName(task), ct);

    /// <summary>Reconciles the nftables sets: an engine crash or a process exit deletes interfaces silently.</summary>
    public async Task RepairAsync(CancellationToken ct)
    {
        Task repair;
        lock (_lock)
            repair = _queuedRepair ??= RepairNextAsync();
        await repair.WaitAsync(ct);
    }

    public void Dispose() => _repairing.Dispose();

    /// <summary>Coalesces all waiting callers into one run: a stopping engine removes all endpoints at once.</summary>
    private async Task RepairNextAsync()
    {
        await Task.Yield(); // lets the caller store this task first
        using var permit = await _repairing.AcquireAsync(CancellationToken.None);
        lock (_lock)
            _queuedRepair = null;

        // List the sets before the interfaces: a concurrent join creates its interface before it adds set elements.
        var sets = await Task.WhenAll(AttachedSets.Names.Select(set => ListSetAsync(set, CancellationToken.None)));
        var links = await LinksAsync(CancellationToken.None);
        await tools.NftAsync(routerNetns, AttachedSets.Read(sets).Changes(links), CancellationToken.None);
    }

    /// <summary>Creates the veth pair. On failure, tries to finish the partial pair, and then to recreate it.</summary>
    /// <param name="innerCommands">configure the inner interface; empty for a container, whose engine does that</param>
    private async Task CreateAsync(VethPair pair, string innerCommands, CancellationToken ct)
    {
        if (await TrySetUpAsync(pair, innerCommands, exists: false, ct) is null)
            return;
        if (await TrySetUpAsync(pair, innerCommands, exists: true, ct) is null)
            return;
        await DeleteLinksAsync(pair.Outer, ct);
        if (await TrySetUpAsync(pair, innerCommands, exists: false, ct) is not { } error)
            return;
        await DeleteLinksAsync(pair.Outer, ct);
        throw new NetworkException($"cannot join the network: {error.Message}", error);
    }

    /// <returns>the error; null on success</returns>
    private async Task<NetworkException?> TrySetUpAsync(
        VethPair pair, string innerCommands, bool exists, CancellationToken ct)
    {
        try
        {
            var linking = LinkAsync(pair, exists, ct); // nft starts meanwhile, but gets its input only afterwards
            var filtering = tools.RunAfterAsync(linking, routerNetns, NetworkTools.Nft, pair.NftCommands(), ct);
            await Task.WhenAll(linking, filtering);
            await tools.BatchAsync(NetnsOf(pair.Pid), "ip", innerCommands, ct);
            return null;
        }
        catch (NetworkException e)
        {
            return e;
        }
    }

    private async Task LinkAsync(VethPair pair, bool exists, CancellationToken ct)
    {
        await tools.BatchAsync(routerNetns, "ip", pair.RouterCommands(exists), ct);
        var bandwidthLimits = ShapingDevices.Of(pair.Attachment.OtherAddresses.Add(pair.Attachment.Address));
        await bandwidthLimits.AttachAsync(tools, routerNetns, pair.Outer, ct);
    }

    private static string NetnsOf(int pid) => $"/proc/{pid}/ns/net";

    private async Task DeleteLinksAsync(string prefix, CancellationToken ct)
    {
        if (!File.Exists(routerNetns))
            return;
        foreach (var name in await MatchingLinksAsync())
            try
            {
                await tools.RunAsync(routerNetns, ["ip", "link", "del", name], ct);
            }
            catch (NetworkException)
            {
                // The interface may have disappeared with its task's namespace.
                if ((await MatchingLinksAsync()).Contains(name))
                    throw;
            }
        await RepairAsync(ct);

        async Task<string[]> MatchingLinksAsync() =>
            [.. (await LinksAsync(ct)).Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal))];
    }

    /// <returns>the aliases of the router's interfaces to tasks, by name</returns>
    private async Task<Dictionary<string, string>> LinksAsync(CancellationToken ct)
    {
        var veths = await NetworkLink.ListAsync(tools, routerNetns, ["type", "veth"], ct);
        return veths.Where(link => link.Name[0] == VethPair.Prefix).ToDictionary(link => link.Name, link => link.Alias);
    }

    private Task<string> ListSetAsync(string set, CancellationToken ct)
    {
        var kind = set == AttachedSets.From ? "map" : "set"; // "from" maps an interface to its network's chain
        return tools.RunAsync(routerNetns, ["nft", "-j", "list", kind, "inet", "sn", set], ct);
    }
}
