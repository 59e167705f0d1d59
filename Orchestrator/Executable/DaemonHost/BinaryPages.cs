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

    public static void Release()
    {
        // A JIT runtime changes the protection of its pages at any time.
        if (RuntimeFeature.IsDynamicCodeSupported || Environment.ProcessPath is not { } binary)
            return;
        // Without /proc, the pages stay mapped.
        FileErrors.Try(() =>
        {
            foreach (var (start, end) in Find(File.ReadLines("/proc/self/smaps"), binary))
                _ = LibC.madvise(start, end - start, DontNeed);
        });
    }

    /// <returns>the read-only mappings of the binary and of shared libraries that equal their files</returns>
    /// <remarks>Pages written before they were protected are anonymous or swapped: unmapping loses them.</remarks>
    internal static List<(nuint Start, nuint End)> Find(IEnumerable<string> smaps, string binary)
    {
        var found = new List<(nuint, nuint)>();
        (nuint, nuint)? mapping = null;
        var zeroCounters = 0;
        // Each mapping has a header line and then its counters, of which both Anonymous and Swap must be 0.
        foreach (var line in smaps)
        {
            var fields = line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries);
            if (fields is [var range, _, _, _, _, ..] && range.Split('-') is [var start, var end])
            {
                var isReadOnlyBinary = fields is [_, "r-xp" or "r--p", _, _, _, var path]
                    && (path == binary || Path.GetFileName(path).Contains(".so", StringComparison.Ordinal));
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

    private static nuint Parse(string hex) => nuint.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
