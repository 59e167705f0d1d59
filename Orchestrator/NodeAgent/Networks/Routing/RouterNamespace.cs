using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The router: a dedicated network namespace through which all of a node's overlay traffic passes.</summary>
/// <param name="Path">a path to the namespace that is valid for every process on the host</param>
public sealed record RouterNamespace(string Name, string Path)
{
    private const string Folder = "/run/netns";

    /// <summary>
    /// A prefix for commands that add or delete a named namespace. A system service often has a private mount
    /// namespace, whose mounts would disappear when the service exits.
    /// </summary>
    internal ImmutableArray<string> Mounts { get; init; } = [];

    /// <param name="host">the path of the host's network namespace; empty for the current one</param>
    /// <exception cref="NetworkException">the namespaces cannot be read</exception>
    internal static async Task<RouterNamespace> FindAsync(NetworkTools tools, string host, CancellationToken ct)
    {
        var own = (await tools.RunAsync(host, ["readlink", "/proc/self/ns/net"], ct)).Trim();
        if (LinkOf("/proc/1/ns/net") != own)
        {
            // A unique name, so that several simulated hosts on one machine do not collide.
            var name = $"swarmnet-{new string([.. own.Where(char.IsAsciiDigit)])}";
            return new RouterNamespace(name, $"{Folder}/{name}");
        }
        return LinkOf("/proc/1/ns/mnt") == LinkOf("/proc/self/ns/mnt")
            ? new RouterNamespace("swarmnet", $"{Folder}/swarmnet")
            : new RouterNamespace("swarmnet", $"/proc/1/root{Folder}/swarmnet")
            {
                Mounts = ["nsenter", "--mount=/proc/1/ns/mnt", "--"],
            };
    }

    private static string LinkOf(string path) => FileErrors.OrThrow(
        () => new FileInfo(path).LinkTarget ?? "", e => new NetworkException($"cannot read {path}: {e.Message}", e));
}
