using System.Buffers;
using System.Globalization;

namespace Orchestrator.Core.Primitives;

public static class DecimalText
{
    public static SearchValues<char> Characters { get; } = SearchValues.Create("0123456789.");

    /// <summary>The value in that unit, with up to nine decimals: <c>1.5</c> for 1500 and 1000.</summary>
    public static string Of(long value, long unit) =>
        ((decimal)value / unit).ToString("0.#########", CultureInfo.InvariantCulture);
}
