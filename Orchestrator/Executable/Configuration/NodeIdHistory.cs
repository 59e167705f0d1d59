using System.Text;

namespace Orchestrator.Executable.Configuration;

/// <summary>Stores this host's node IDs, even after it leaves the cluster. They distinguish a host that rejoins from a
/// reinstalled host with the same name.</summary>
internal static class NodeIdHistory
{
    private const int MaxFormerIds = 8;

    /// <returns>the former ids, newest first</returns>
    public static ImmutableArray<string> Record(string dataDirectory, string id)
    {
        var path = Path.Combine(dataDirectory, "node-ids");
        ImmutableArray<string> former = [];
        // The node must start on a full disk too. The next start records the id.
        FileErrors.Try(() =>
        {
            var stored = File.Exists(path) ? File.ReadAllLines(path) : [];
            former = [.. stored.Where(other => other != id).Take(MaxFormerIds)];
            if (!stored.Contains(id))
                DurableFile.Replace(path, Encoding.UTF8.GetBytes(string.Join('\n', former.Prepend(id))));
        });
        return former;
    }
}
