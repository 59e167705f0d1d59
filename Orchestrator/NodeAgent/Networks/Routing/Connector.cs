using System.Collections.Concurrent;
using System.Net.NetworkInformation;
using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Policies;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// Joins containers and processes to networks. What is joined stands in the kernel alone: an interface in the router,
/// whose alias is its <see cref="Attachment"/>, and the router's sets, which <see cref="MendAsync"/> makes fit.
/// </summary>
/// <param name="router">path of the router's network namespace</param>
/// <param name="host">a process in the host's network namespace, where the engine takes interfaces from</param>
public sealed class Connector(NetworkPrograms programs, string router, int host) : IDisposable
{
    private static readonly ImmutableArray<string> Ip = ["ip", "-batch", "-"];
    private static readonly ImmutableArray<string> Nft = ["nft", "-f", "-"];

    private readonly SemaphoreSlim _mending = new(1);
    private readonly Lock _lock = new();

    /// <summary>By endpoint, from its making to the engine's next question: most come at once.</summary>
    private readonly ConcurrentDictionary<string, Attachment> _made = new();

    private Task? _next;

    /// <summary>Makes the interface that the engine will move into a container.</summary>
    /// <param name="endpoint">id that the engine gave this end of the network</param>
    /// <param name="mac">that the container's user chose; null: any</param>
    /// <returns>the interface's hardware address, <c>02:42:0a:00:01:05</c></returns>
    /// <exception cref="NetworkException">it cannot be made; nothing of it is left</exception>
    public async Task<string> JoinAsync(
        string endpoint, Attachment attachment, PhysicalAddress? mac, CancellationToken ct)
    {
        var pair = VethPair.OfContainer(endpoint, host, attachment);
        if (mac is not null)
            pair = pair with { Mac = string.Join(':', mac.GetAddressBytes().Select(part => $"{part:x2}")) };
        await MakeAsync(pair, _ => Task.CompletedTask, ct);
        _made[endpoint] = attachment;
        return pair.Mac;
    }

    /// <summary>Puts a process that has a network namespace of its own on its networks, as eth0, eth1, ….</summary>
    /// <param name="pid">of a process in that namespace</param>
    /// <exception cref="NetworkException">it cannot be done</exception>
    public async Task JoinAsync(TaskId task, int pid, ImmutableArray<Attachment> attachments, CancellationToken ct)
    {
        var redirects = attachments.Where(attachment => attachment.IsGate).Select(gate => programs.RunAsync(
            $"/proc/{pid}/ns/net", ResolverRedirect.Command, ResolverRedirect.Add(gate.Address, gate.Gateway), ct));
        await Task.WhenAll([MakeAllAsync(task, pid, attachments, ct), .. redirects]);
    }

    private async Task MakeAllAsync(TaskId task, int pid, ImmutableArray<Attachment> attachments, CancellationToken ct)
    {
        foreach (var (place, attachment) in attachments.Index())
        {
            var pair = VethPair.OfProcess(task, place, pid, attachment);
            await MakeAsync(pair, ct => programs.RunAsync($"/proc/{pid}/ns/net", Ip, pair.Inside(), ct), ct);
        }

        // The namespace inherits the host's rp_filter. Strict mode drops translated packets on the other interfaces.
        if (attachments.Length > 1)
            await programs.RunAsync(
                $"/proc/{pid}/ns/net", ["sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter"], "", ct);
    }

    /// <returns>how the container joined; null when it did not, or has left</returns>
    public async Task<Attachment?> FindAsync(string endpoint, CancellationToken ct)
    {
        if (_made.TryRemove(endpoint, out var made))
            return made;
        var name = VethPair.OuterName(endpoint);
        var links = await LinksAsync(ct);
        return links.GetValueOrDefault(name) is { } alias ? Attachment.Parse(alias) : null;
    }

    /// <returns>of all containers that are on a network here, the first 12 characters of their endpoints' ids</returns>
    public async Task<ImmutableArray<string>> EndpointsAsync(CancellationToken ct) =>
        [.. (await LinksAsync(ct)).Keys.Select(name => name[1..])];

    /// <summary>Removes what was made for the container, if anything.</summary>
    public Task LeaveAsync(string endpoint, CancellationToken ct)
    {
        _made.TryRemove(endpoint, out _);
        return LeaveAllAsync(VethPair.OuterName(endpoint), ct);
    }

    /// <summary>Takes the task's process off all its networks, if it is on any.</summary>
    public Task LeaveAsync(TaskId task, CancellationToken ct) => LeaveAllAsync(VethPair.OuterName(task), ct);

    /// <summary>
    /// Makes the router's sets fit the interfaces that are there: an engine that dies, or a process that ends, takes
    /// its interface away and tells nobody.
    /// </summary>
    public async Task MendAsync(CancellationToken ct)
    {
        Task mending;
        lock (_lock)
            mending = _next ??= MendNextAsync();
        await mending.WaitAsync(ct);
    }

    public void Dispose() => _mending.Dispose();

    /// <summary>One for all who asked before it began: an engine that stops lets go of everything at once.</summary>
    private async Task MendNextAsync()
    {
        await Task.Yield(); // the caller notes it as the next one first
        await _mending.WaitAsync();
        try
        {
            lock (_lock)
                _next = null;

            // The sets first: whoever joins makes the interface before it is in a set.
            var sets = await Task.WhenAll(AttachedSets.Names.Select(set => ListAsync(set, CancellationToken.None)));
            var links = await LinksAsync(CancellationToken.None);
            var changes = AttachedSets.Read(sets).Changes(links);
            if (changes.Length > 0)
                await programs.RunAsync(router, Nft, changes, CancellationToken.None);
        }
        finally
        {
            _mending.Release();
        }
    }

    /// <summary>Completes what is half made; what cannot be completed is made anew.</summary>
    private async Task MakeAsync(VethPair pair, Func<CancellationToken, Task> configure, CancellationToken ct)
    {
        if (await TryAsync(exists: false) is null || await TryAsync(exists: true) is null)
            return;
        await LeaveAllAsync(pair.Outer, ct);
        if (await TryAsync(exists: false) is { } error)
        {
            await LeaveAllAsync(pair.Outer, ct);
            throw new NetworkException($"cannot join the network: {error.Message}", error);
        }

        async Task<NetworkException?> TryAsync(bool exists)
        {
            try
            {
                await programs.RunAsync(router, Ip, pair.Links(exists), ct);
                await ShapingDevices.Of(pair.Attachment.Others.Add(pair.Attachment.Address))
                    .AttachAsync(programs, router, pair.Outer, ct);
                await programs.RunAsync(router, Nft, pair.Elements(), ct);
                await configure(ct);
                return null;
            }
            catch (NetworkException e)
            {
                return e;
            }
        }
    }

    private async Task LeaveAllAsync(string prefix, CancellationToken ct)
    {
        if (!File.Exists(router))
            return;
        foreach (var name in await JoinedAsync())
            try
            {
                await programs.RunAsync(router, ["ip", "link", "del", name], "", ct);
            }
            catch (NetworkException)
            {
                // It may have gone by itself, with its task's namespace.
                if ((await JoinedAsync()).Contains(name))
                    throw;
            }
        await MendAsync(ct);

        async Task<string[]> JoinedAsync() =>
            [.. (await LinksAsync(ct)).Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal))];
    }

    /// <returns>the aliases of the router's interfaces to tasks, by name</returns>
    private async Task<Dictionary<string, string>> LinksAsync(CancellationToken ct)
    {
        var output = await programs.RunAsync(router, ["ip", "-j", "link", "show", "type", "veth"], "", ct);
        using var links = JsonDocument.Parse(output);
        return links.RootElement.EnumerateArray()
            .Select(link => (Name: link.GetProperty("ifname").GetString()!, Link: link))
            .Where(link => link.Name[0] == VethPair.Prefix)
            .ToDictionary(
                link => link.Name,
                link => link.Link.TryGetProperty("ifalias", out var alias) ? alias.GetString()! : "");
    }

    private Task<string> ListAsync(string set, CancellationToken ct)
    {
        var kind = set == AttachedSets.From ? "map" : "set";
        return programs.RunAsync(router, ["nft", "-j", "list", kind, "inet", "sn", set], "", ct);
    }
}
