using System.Globalization;

namespace Orchestrator.Core.Primitives;

/// <summary>The smaller of a percentage of the disk and a size, because a percentage alone wastes space on large disks.
/// The default value disables the threshold.</summary>
public readonly record struct FreeSpaceThreshold(double Percent, long Bytes)
{
    public long BytesOf(long total) => Math.Min(Bytes, (long)(total * Percent / 100));

    /// <summary><c>10%</c>, <c>5g</c>, or <c>0</c> to disable.</summary>
    /// <exception cref="FormatException">neither a percentage nor a size</exception>
    public static FreeSpaceThreshold Parse(string text)
    {
        if (!text.EndsWith('%'))
            return new(100, SizeSyntax.ParseBytes(text));
        return double.TryParse(text[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var share)
            && share is >= 0 and <= 100
            ? new(share, long.MaxValue)
            : throw new FormatException("expected a percentage from 0% to 100%, or a size such as 5g");
    }
}
