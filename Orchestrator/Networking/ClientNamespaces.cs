using System.Net;
using Orchestrator.Primitives;

namespace Orchestrator.Networking;

/// <summary>
/// The network namespaces of DNS clients whose queries are forwarded from within. Each entry is a symbolic link
/// <c>OWNER@ADDRESS@HASH</c> to the namespace, in memory, so that it outlives the daemon and the helper.
/// </summary>
internal sealed class ClientNamespaces(string namesFile)
{
    private readonly string _directory = namesFile + ".namespaces";

    /// <param name="owner">id of the engine's endpoint, or of a process task</param>
    /// <param name="path">of the namespace, which need not exist yet</param>
    internal void Add(string owner, IPAddress address, string path)
    {
        Directory.CreateDirectory(_directory);
        foreach (var stale in Entries($"*@{address}@*"))
            File.Delete(stale);
        File.CreateSymbolicLink(Path.Combine(_directory, $"{owner}@{address}@{StableHash.Of(path):x16}"), path);
    }

    internal ClientNamespace? Find(IPAddress address) => Read(Entries($"*@{address}@*"));

    /// <returns>null when the owner had no entry</returns>
    internal ClientNamespace? Remove(string owner)
    {
        var entries = Entries($"{owner}@*");
        var removed = Read(entries);
        foreach (var entry in entries)
            File.Delete(entry);
        return removed;
    }

    internal void Clear()
    {
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    private ClientNamespace? Read(string[] entries) =>
        entries is [var entry, ..] && new FileInfo(entry).LinkTarget is { } path
            ? new(path, AddressOf(entry), [.. Entries($"*@{entry.Split('@')[^1]}").Select(AddressOf)])
            : null;

    private static IPAddress AddressOf(string entry) => IPAddress.Parse(entry.Split('@')[^2]);

    private string[] Entries(string pattern) =>
        Directory.Exists(_directory) ? Directory.GetFileSystemEntries(_directory, pattern) : [];
}

/// <param name="Address">of the entry that was looked up</param>
/// <param name="Addresses">of all entries for this namespace: an attached container has one per network</param>
internal sealed record ClientNamespace(string Path, IPAddress Address, ImmutableArray<IPAddress> Addresses)
{
    /// <summary>It also has routes through an interface of another driver, such as a bridge.</summary>
    /// <exception cref="NetworkException">the namespace is gone</exception>
    internal bool HasEngineNetwork()
    {
        string[] routes = [];
        SpaceThread.Run(Path, () => routes = File.ReadAllLines("/proc/thread-self/net/route"));
        return routes.Skip(1).DistinctBy(route => route.Split('\t')[0]).Count() > Addresses.Length;
    }
}
