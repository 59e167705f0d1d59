using System.Globalization;

namespace Orchestrator.Core.Primitives;

public static class Amounts
{
    /// <summary>Binary units with four digits: <c>64MiB</c>, <c>1.5GiB</c>.</summary>
    public static string OfBytes(long bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
        double value = bytes;
        var unit = 0;
        for (; value >= 1024 && unit < units.Length - 1; unit++)
            value /= 1024;
        return value.ToString("G4", CultureInfo.InvariantCulture) + units[unit];
    }

    public static string OfCpus(long billionths) => DecimalText.Of(billionths, SizeSyntax.NanoCpusPerCpu);
}
