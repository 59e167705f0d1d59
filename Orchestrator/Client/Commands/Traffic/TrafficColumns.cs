using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Traffic;

internal static class TrafficColumns
{
    /// <param name="ratesOf">null for a row that does not use the proxy</param>
    public static Column<T>[] Of<T>(Func<T, RequestRatesDto?> ratesOf)
    {
        return
        [
            Column("Requests", "REQ/S", rates => rates.Requests, ""),
            Column("ErrorPerc", "5XX %", ErrorPercent, "%"),
            Column("P50", "P50", rates => rates.P50Ms, "ms"),
            Column("P95", "P95", rates => rates.P95Ms, "ms"),
            Column("P99", "P99", rates => rates.P99Ms, "ms"),
            Column("Retries", "RETRIES/S", rates => rates.Retries, ""),
            Column("Limited", "LIMITED/S", rates => rates.Limited, ""),
            new("RequestsPerSecond", row => ratesOf(row)?.Requests),
            new("ErrorPercent", row => ErrorPercent(ratesOf(row))),
            new("P50Ms", row => ratesOf(row)?.P50Ms),
            new("P95Ms", row => ratesOf(row)?.P95Ms),
            new("P99Ms", row => ratesOf(row)?.P99Ms),
            new("RetriesPerSecond", row => ratesOf(row)?.Retries),
            new("LimitedPerSecond", row => ratesOf(row)?.Limited),
        ];

        Column<T> Column(string field, string header, Func<RequestRatesDto, double?> read, string unit) =>
            new(field, header, row => ratesOf(row) is { } rates && read(rates) is { } value
                ? value.ToString(value >= 100 ? "0" : value >= 1 ? "0.#" : "0.##", CultureInfo.InvariantCulture) + unit
                : "--");
    }

    private static double? ErrorPercent(RequestRatesDto? rates) =>
        rates is { Requests: > 0 } ? 100 * rates.Errors / rates.Requests : null;
}
