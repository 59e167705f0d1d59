using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>The network namespace of its own in which all traffic of the networks is.</summary>
/// <param name="Path">as everybody on the host finds it</param>
public sealed record RouterNamespace(string Name, string Path)
{
    private const string Folder = "/run/netns";

    /// <summary>
    /// Words before a command that names a namespace: services of a host often see mounts of their own only, which end
    /// with them.
    /// </summary>
    internal ImmutableArray<string> Mounts { get; init; } = [];

    /// <param name="host">path of the host's network namespace; empty: our own</param>
    /// <exception cref="NetworkException">it cannot be known</exception>
    internal static async Task<RouterNamespace> FindAsync(NetworkPrograms programs, string host, CancellationToken ct)
    {
        var own = (await programs.RunAsync(host, ["readlink", "/proc/self/ns/net"], "", ct)).Trim();
        if (LinkOf("/proc/1/ns/net") != own)
        {
            // Several hosts on one machine do not meet.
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

    private static string LinkOf(string path)
    {
        try
        {
            return new FileInfo(path).LinkTarget ?? "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NetworkException($"cannot read {path}: {e.Message}", e);
        }
    }
}
