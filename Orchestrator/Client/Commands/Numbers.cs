using System.Globalization;
using System.Numerics;

namespace Orchestrator.Client.Commands;

internal static class Numbers
{
    public static string Text<T>(T number)
        where T : IBinaryInteger<T> => number.ToString(null, CultureInfo.InvariantCulture);
}
