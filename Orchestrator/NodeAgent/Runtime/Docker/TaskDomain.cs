using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Puts a task's full name first on its line of <c>/etc/hosts</c>, where <c>hostname -f</c> finds it.
/// </summary>
internal static class TaskDomain
{
    /// <summary>The kernel refuses a longer domain name, and the container would not start.</summary>
    private const int MaxKernelLength = 64;

    private const string AddressPrefix = "addr@";

    public static void AddTo(Engine.CreateContainerParameters body, RuntimeTask task)
    {
        if (task.Domain.Length == 0 || ContainerMapper.SharesNetwork(task))
            return;
        if (task.Domain.Length <= MaxKernelLength)
            body.Domainname = task.Domain;
        else if (body.Hostname is { Length: > 0 } host && AddressOf(task) is { } address)
            body.HostConfig!.ExtraHosts =
                [.. body.HostConfig.ExtraHosts ?? [], $"{host}.{task.Domain} {host}:{address}"];
    }

    private static string? AddressOf(RuntimeTask task) =>
        task.Networks.SelectMany(network => network.Attachment.Split(' '))
            .FirstOrDefault(word => word.StartsWith(AddressPrefix, StringComparison.Ordinal))?[AddressPrefix.Length..];
}
