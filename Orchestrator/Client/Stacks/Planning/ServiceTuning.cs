using System.Globalization;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates Compose keys into the labels of <see cref="ResourceOptions"/>.</summary>
internal static class ServiceTuning
{
    private const string MemoryAndSwap = "memswap_limit";

    /// <param name="service">a service, an init container or a sidecar</param>
    public static Dictionary<string, string> Labels(Section service, ResourcesDto? resources, bool isCompose)
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal);
        if (service.Read(MemoryAndSwap, ResourceOptions.ParseMemoryAndSwap) is { } total and not 0)
        {
            // Not an error, because deployed stacks may have such files.
            if (ResourceOptions.IsValidTotal(total, resources?.Limits?.MemoryBytes ?? 0))
                labels[ResourceOptions.MemoryAndSwap.Label] = service.Text(MemoryAndSwap)!;
            else
                service.Ignore(MemoryAndSwap, "it includes the memory, so it needs a mem_limit that is not higher");
        }
        if (service.Integer("cpu_shares") is > 0 and var shares)
            labels[ResourceOptions.CpuShares.Label] = Math
                .Clamp(shares, ResourceOptions.MinCpuShares, ResourceOptions.MaxCpuShares)
                .ToString(CultureInfo.InvariantCulture);
        // In Swarm mode, the reservation of the deploy section only affects placement.
        if (resources?.Reservations?.MemoryBytes > 0 && (isCompose || service.Has("mem_reservation")))
            labels[ResourceOptions.SoftMemoryLimit.Label] = "true";
        return labels;
    }
}
