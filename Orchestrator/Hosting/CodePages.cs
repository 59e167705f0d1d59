using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orchestrator.Hosting;

/// <summary>
/// Unmaps the native binary's code, most of which runs only during startup. The pages stay in the page cache, where
/// the kernel reclaims them before mapped ones, and code that runs again is mapped again by a minor fault.
/// </summary>
internal static partial class CodePages
{
    private const int DontNeed = 4;

    public static void Release()
    {
        // A JIT runtime writes to its code. The native binary has no text relocations, so its pages equal the file's.
        if (RuntimeFeature.IsDynamicCodeSupported || Environment.ProcessPath is not { } binary)
            return;
        try
        {
            foreach (var (start, end) in Find(File.ReadAllLines("/proc/self/maps"), binary))
                _ = Advise(start, end - start, DontNeed);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without /proc, the pages stay mapped.
        }
    }

    /// <param name="maps">lines of <c>/proc/PID/maps</c></param>
    /// <returns>the executable, read-only mappings of the binary</returns>
    internal static IEnumerable<(nuint Start, nuint End)> Find(IEnumerable<string> maps, string binary)
    {
        foreach (var line in maps)
            if (line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries) is [var range, "r-xp", _, _, _, var path]
                && path == binary && range.Split('-') is [var start, var end])
                yield return (Parse(start), Parse(end));
    }

    private static nuint Parse(string hex) => nuint.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint length, int advice);
}
