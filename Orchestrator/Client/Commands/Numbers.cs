using System.Globalization;

namespace Orchestrator.Client.Commands;

internal static class Numbers
{
    public static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
