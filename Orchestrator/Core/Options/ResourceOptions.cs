using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for a container's swap, CPU weight and soft memory limit.</summary>
public static class ResourceOptions
{
    public const long UnlimitedSwap = -1;

    /// <summary>The range that the kernel accepts.</summary>
    public const int MinCpuShares = 2, MaxCpuShares = 262_144;

    /// <summary>In bytes; 0 for the engine's default. Docker's flag --memory-swap for services excludes the memory,
    /// so this option has the name of the Compose key.</summary>
    public static readonly ServiceOption<long> MemoryAndSwap = PodOptions.TemplateOption(
        "swarmnet.memswap-limit", "--memswap-limit", new OptionType<long>("bytes", ParseTotal),
        help: "Limit of memory plus swap; the value of --limit-memory forbids swap, and -1 allows any amount",
        activeWhen: bytes => bytes != 0, conflict: TotalConflict);

    public static readonly ServiceOption<int> CpuShares = PodOptions.TemplateOption(
        "swarmnet.cpu-shares", "--cpu-shares", Count(MinCpuShares, MaxCpuShares),
        help: "CPU weight relative to other containers on a busy node, which have 1024",
        activeWhen: shares => shares > 0);

    public static readonly ServiceOption<bool> SoftMemoryLimit = PodOptions.TemplateOption(
        "swarmnet.memory-soft-limit", "--memory-soft-limit", Switch,
        help: "Pass the memory reservation to the engine, so that the kernel reclaims memory above it first",
        defaultText: "false", activeWhen: isOn => isOn);

    public static ImmutableArray<ServiceOption> All { get; } = [MemoryAndSwap, CpuShares, SoftMemoryLimit];

    /// <summary>Whether the engine accepts this limit of memory plus swap beside the memory limit.</summary>
    public static bool IsValidTotal(long total, long memoryLimit) =>
        total == UnlimitedSwap || (memoryLimit > 0 && total >= memoryLimit);

    /// <exception cref="FormatException">the text is neither a size nor -1</exception>
    public static long ParseMemoryAndSwap(string text) => text == "-1" ? UnlimitedSwap : SizeSyntax.ParseBytes(text);

    private static ParsedValue<long> ParseTotal(string text)
    {
        try
        {
            return new(ParseMemoryAndSwap(text));
        }
        catch (FormatException)
        {
            return new(0, "a size such as 512m, or -1");
        }
    }

    private static string? TotalConflict(ServiceSpec spec) =>
        IsValidTotal(MemoryAndSwap.Of(spec), spec.Template.Resources?.Limits?.MemoryBytes ?? 0)
            ? null
            : $"{MemoryAndSwap.DisplayName} includes the memory, so it needs a memory limit that is not higher: "
                + "change both, or remove the label";
}
