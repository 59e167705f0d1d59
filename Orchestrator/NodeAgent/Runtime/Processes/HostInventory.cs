using System.Runtime.InteropServices;
using Orchestrator.NodeAgent.Runtime.Usage;

namespace Orchestrator.NodeAgent.Runtime.Processes;

internal static class HostInventory
{
    internal static NodeDescription Describe() => new()
    {
        Platform = new Platform { Architecture = Architecture(), Os = "linux" },
        Resources = new NodeResources
        {
            NanoCpus = Environment.ProcessorCount * SizeSyntax.NanoCpusPerCpu,
            MemoryBytes = MemoryBytes(),
        },
        EngineVersion = "process",
        EngineLabels = StringMap.Empty
            .Add(DerivedLabels.KernelVersion, ProcFiles.TryRead("/proc/sys/kernel/osrelease").Trim())
            .Add(DerivedLabels.OperatingSystem, RuntimeInformation.OSDescription),
        Plugins = ["Log/json-file", "Volume/local"],
        Runtime = "process",
    };

    private static long MemoryBytes()
    {
        var kibibytes = KernelFiles.Field(ProcFiles.TryRead("/proc/meminfo"), "MemTotal:") ?? 0;
        return kibibytes > 0 ? kibibytes << 10 : throw RuntimeException.Unavailable("/proc/meminfo cannot be read");
    }

    /// <summary>As <c>uname -m</c> names it.</summary>
    private static string Architecture() => RuntimeInformation.OSArchitecture switch
    {
        System.Runtime.InteropServices.Architecture.X64 => "x86_64",
        System.Runtime.InteropServices.Architecture.Arm64 => "aarch64",
        var other => other.ToString().ToLowerInvariant(),
    };
}
