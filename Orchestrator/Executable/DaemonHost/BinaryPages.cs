using System.Globalization;
using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>
/// Unmaps the code and constants of the native binary and its libraries, most of which only the startup uses. The pages
/// stay in the page cache, where the kernel reclaims them before mapped ones. A minor fault maps those that are used.
/// </summary>
internal static class BinaryPages
{
    // From sys/mman.h.
    private const int DontNeed = 4;
    private const int ReadOnly = 1;

    /// <summary>Makes the runtime's type descriptors read-only, so that <see cref="Release"/> covers them.</summary>
    /// <remarks>Nothing writes them, but on Linux they are in the writable segment: in one block, sorted by assembly,
    /// with the array types last. So the range from a type of an early assembly (<c>WireJson</c>) to an array type
    /// holds only descriptors.</remarks>
    public static void ProtectTypeDescriptors()
    {
        if (RuntimeFeature.IsDynamicCodeSupported)
            return;
        var page = (nuint)Environment.SystemPageSize;
        var start = ((nuint)typeof(Contracts.WireJson).TypeHandle.Value + page) & ~(page - 1);
        var end = (nuint)typeof(byte[]).TypeHandle.Value & ~(page - 1);
        if (start < end)
            _ = LibC.mprotect(start, end - start, ReadOnly);
    }

    /// <summary>Only the binary's own ranges may be kept for later, because an unloaded library's
    /// addresses can be reused for data.</summary>
    public static List<(nuint Start, nuint End)> Find(bool withLibraries)
    {
        List<(nuint, nuint)> found = [];
        // A JIT runtime changes the protection of its pages at any time. Without /proc, the pages stay mapped.
        if (!RuntimeFeature.IsDynamicCodeSupported && Environment.ProcessPath is { } binary)
            FileErrors.Try(() => { found = Find(File.ReadLines("/proc/self/smaps"), binary, withLibraries); });
        return found;
    }

    public static void Release(List<(nuint Start, nuint End)> ranges)
    {
        foreach (var (start, end) in ranges)
            _ = LibC.madvise(start, end - start, DontNeed);
    }

    /// <returns>the read-only mappings of the binary and of shared libraries that equal their files</returns>
    /// <remarks>Pages written before they were protected are anonymous or swapped: unmapping loses them.</remarks>
    internal static List<(nuint Start, nuint End)> Find(IEnumerable<string> smaps, string binary, bool withLibraries)
    {
        var found = new List<(nuint, nuint)>();
        (nuint, nuint)? mapping = null;
        var zeroCounters = 0;
        // Each mapping has a header line and then its counters, of which both Anonymous and Swap must be 0.
        foreach (var line in smaps.Where(IsHeaderOrCounter))
        {
            var fields = line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries);
            if (fields is [var range, _, _, _, _, ..] && range.Split('-') is [var start, var end])
            {
                var isReadOnlyBinary = fields is [_, "r-xp" or "r--p", _, _, _, var path]
                    && (path == binary
                        || (withLibraries && Path.GetFileName(path).Contains(".so", StringComparison.Ordinal)));
                mapping = isReadOnlyBinary ? (Parse(start), Parse(end)) : null;
                zeroCounters = 0;
            }
            else if (fields is ["Anonymous:" or "Swap:", "0", _] && mapping is { } candidate)
            {
                if (++zeroCounters == 2)
                    found.Add(candidate);
            }
        }
        return found;
    }

    /// <summary>The garbage of splitting the other lines would stay resident until the next collection.</summary>
    private static bool IsHeaderOrCounter(string line) =>
        line is [not (>= 'A' and <= 'Z'), ..] || line.StartsWith("Anonymous:", StringComparison.Ordinal)
        || line.StartsWith("Swap:", StringComparison.Ordinal);

    private static nuint Parse(string hex) => nuint.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
