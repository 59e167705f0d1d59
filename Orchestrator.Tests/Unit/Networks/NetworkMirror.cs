using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>The network state of a node that applies every set that its manager sends.</summary>
internal sealed class NetworkMirror
{
    private readonly SortedDictionary<string, byte[]> rows = new(StringComparer.Ordinal);

    public ulong Number { get; private set; }

    public int Sets { get; private set; }

    /// <summary>The rows as sorted strings, for comparing two mirrors.</summary>
    public IEnumerable<string> Rows => rows.Select(row => $"{row.Key} {Convert.ToHexString(row.Value)}");

    public static NetworkMirror Of(NetworkUpdate set)
    {
        var mirror = new NetworkMirror();
        mirror.Take(set);
        return mirror;
    }

    public void Take(NetworkUpdate set)
    {
        Assert.That(set.Complete || set.AppliesTo == Number, "a set fits those before it");
        if (set.Complete)
            rows.Clear();
        (Number, Sets) = (set.ResultsIn, Sets + 1);
        Put("node", set.Nodes, node => $"{node.Number}");
        Put("network", set.Networks, network => network.Id.Value);
        Put("service", set.Services, service => service.Id.Value);
        Put("task", set.Tasks, task => task.Id.Value);
        Put("certificate", set.Certificates, certificate => certificate.Host);
        Remove("certificate", set.RemovedCertificates);
        Remove("node", set.RemovedNodes.Select(node => $"{node}"));
        Remove("network", set.RemovedNetworks.Select(network => network.Value));
        Remove("service", set.RemovedServices.Select(service => service.Value));
        Remove("task", set.RemovedTasks.Select(task => task.Value));
    }

    private void Put<T>(string kind, ImmutableArray<T> put, Func<T, string> keyOf)
    {
        foreach (var row in put)
            rows[$"{kind} {keyOf(row)}"] = RecordSerializer.Serialize(row);
    }

    private void Remove(string kind, IEnumerable<string> gone)
    {
        foreach (var key in gone)
            Assert.That(rows.Remove($"{kind} {key}"), $"{kind} {key} is known, since it goes");
    }
}
