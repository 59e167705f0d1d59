using System.Collections.Concurrent;
using System.Net;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Maps the address of each DNS client to the network namespace from which its queries are forwarded. Each
/// entry is a symbolic link in a tmpfs, so the entries outlive the daemon and the DNS helper process.</summary>
/// <remarks>A link's target is the namespace: a container's as a path, a process task's as <c>net:[INODE]</c>. Its name
/// is <c>OWNER@ADDRESS@HASH</c>, and a glob finds it by any of these fields. HASH is the hash of the target, so all
/// addresses of one namespace have the same HASH.</remarks>
internal sealed class ClientNamespaces(string dnsTableFile)
{
    private readonly string _directory = dnsTableFile + ".namespaces";

    /// <summary>Caches the <c>/proc</c> path of each process task's namespace, by the task's address.</summary>
    private readonly ConcurrentDictionary<IPAddress, string> _cachedPaths = new();

    /// <param name="owner">id of the engine's endpoint, or of a process task</param>
    /// <param name="path">the path of the namespace, which need not exist yet</param>
    internal void Add(string owner, IPAddress address, string path)
    {
        Directory.CreateDirectory(_directory);
        foreach (var stale in EntriesOf(address))
            File.Delete(stale);
        File.CreateSymbolicLink(Path.Combine(_directory, $"{owner}@{address}@{StableHash.Of(path):x16}"), path);
    }

    /// <summary>Stores the namespace's inode instead of a path, because the thread that created it will exit.</summary>
    internal void Add(string owner, IPAddress address, int thread) => Add(
        owner, address, InodeOf($"/proc/{thread}/ns/net") ?? throw new IOException("the task's process has ended"));

    /// <summary>Resolves a stored inode to a path, by searching <c>/proc</c> for a process in the namespace.</summary>
    internal ClientNamespace? Find(IPAddress address)
    {
        var found = Read(EntriesOf(address));
        if (found is null || Path.IsPathRooted(found.Path))
            return found;
        if (!_cachedPaths.TryGetValue(address, out var path) || InodeOf(path) != found.Path)
            path = Directory.EnumerateDirectories("/proc").Select(process => $"{process}/ns/net")
                .FirstOrDefault(candidate => InodeOf(candidate) == found.Path);
        return path is null ? null : found with { Path = _cachedPaths[address] = path };
    }

    /// <returns>null when the owner had no entry</returns>
    internal ClientNamespace? Remove(string owner)
    {
        var entries = Entries($"{owner}@*");
        var removed = Read(entries);
        foreach (var entry in entries)
            File.Delete(entry);
        return removed;
    }

    internal void Clear() => DurableFile.DeleteDirectory(_directory);

    private ClientNamespace? Read(string[] entries)
    {
        if (entries is not [var entry, ..] || new FileInfo(entry).LinkTarget is not { } target)
            return null;
        var hash = entry.Split('@')[^1];
        var inSameNamespace = Entries($"*@{hash}");
        return new(target, AddressOf(entry), [.. inSameNamespace.Select(AddressOf)]);
    }

    /// <returns><c>net:[INODE]</c>; null when the process is gone</returns>
    private static string? InodeOf(string path) => new FileInfo(path).LinkTarget;

    private static IPAddress AddressOf(string entry) => IPAddress.Parse(entry.Split('@')[^2]);

    private string[] EntriesOf(IPAddress address) => Entries($"*@{address}@*");

    private string[] Entries(string pattern) =>
        Directory.Exists(_directory) ? Directory.GetFileSystemEntries(_directory, pattern) : [];
}

/// <param name="Addresses">all addresses of the namespace: an attached container has one per network</param>
internal sealed record ClientNamespace(string Path, IPAddress Address, ImmutableArray<IPAddress> Addresses)
{
    /// <summary>Whether the namespace also has routes through another driver's interface, such as a bridge.</summary>
    /// <exception cref="NetworkException">the namespace is gone</exception>
    internal bool HasEngineNetwork()
    {
        var routes = NamespaceThread.Call(Path, () => File.ReadAllLines("/proc/thread-self/net/route"));
        return routes.Skip(1).DistinctBy(route => route.Split('\t')[0]).Count() > Addresses.Length;
    }
}
