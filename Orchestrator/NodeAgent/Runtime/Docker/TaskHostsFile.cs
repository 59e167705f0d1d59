using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Replaces <c>/etc/hosts</c> for a task that has an IPv6 address only for its published ports. The engine
/// would list that address, and a server that binds its own host name would then refuse IPv4 clients.</summary>
internal static class TaskHostsFile
{
    public const string Target = "/etc/hosts";

    private const int HostnameLength = 12; // the engine's default is this prefix of the container's ID

    /// <summary>False if only the engine knows an entry: an address on its own networks, or host-gateway.</summary>
    public static bool IsNeeded(RuntimeTask task) =>
        task.ResolverFile.Length > 0 && !ContainerMapper.SharesNetwork(task)
        && task.Networks.All(network => network is { HidesIpv6: true, IsOverlay: true })
        && task.AttachmentValues("addr6").Any()
        && !task.Container.Hosts.Any(line => line.StartsWith("host-gateway", StringComparison.Ordinal))
        && !task.Container.Mounts.Any(mount => mount.Target == Target);

    public static string PathOf(RuntimeTask task) => RuntimeTask.HostsFileBeside(task.ResolverFile);

    public static void Write(RuntimeTask task, Engine.CreateContainerParameters body, string containerId) =>
        RuntimeException.RejectOnIoError(prefix: "", () =>
        {
            File.WriteAllText(PathOf(task), TextOf(task, body, containerId));
            File.SetUnixFileMode(PathOf(task), File.GetUnixFileMode(task.ResolverFile));
        });

    private static string TextOf(RuntimeTask task, Engine.CreateContainerParameters body, string containerId)
    {
        var host = body.Hostname is { Length: > 0 } given ? given : containerId[..HostnameLength];
        var fullName = body.Domainname is { Length: > 0 } domain ? $"{host}.{domain}" : host;
        var names = string.Join(' ', new[] { fullName, host.Split('.')[0] }.Distinct());
        string[] lines =
        [
            "127.0.0.1\tlocalhost", "::1\tlocalhost ip6-localhost ip6-loopback",
            .. (body.HostConfig!.ExtraHosts ?? []).Select(entry => entry.Split(':', 2))
                .Select(parts => $"{parts[1]}\t{parts[0]}"),
            .. task.AttachmentValues("addr").Select(address => $"{address}\t{names}"),
        ];
        return string.Join('\n', lines) + '\n';
    }
}
