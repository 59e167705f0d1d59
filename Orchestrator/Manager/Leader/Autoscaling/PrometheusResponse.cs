using System.Globalization;
using System.Text.Json;
using Orchestrator.Control.Autoscaling;

namespace Orchestrator.Manager.Leader.Autoscaling;

/// <summary>Reads the response to an instant query. Anything but one finite number is missing data. Pure.</summary>
internal static class PrometheusResponse
{
    private const int MaxErrorLength = 200;

    public static QueryResult Read(int status, byte[] body)
    {
        if (status is not (200 or 400 or 422))
            return QueryResult.Failed($"Prometheus responded with HTTP {status}" + status switch
            {
                >= 300 and < 400 => ", and redirects are not followed",
                401 or 403 => ": check the cluster's --prometheus-credentials",
                _ => "",
            });
        try
        {
            using var document = JsonDocument.Parse(body);
            var root = document.RootElement;
            if (status == 200)
                return ResultOf(root.GetProperty("data"));
            var error = (root.GetProperty("error").GetString() ?? "").Where(c => c is >= ' ' and <= '~');
            return QueryResult.Failed($"Prometheus rejected the query: {string.Concat(error.Take(MaxErrorLength))}");
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return QueryResult.Failed($"the response (HTTP {status}) is not the result of a Prometheus query");
        }
    }

    private static QueryResult ResultOf(JsonElement data)
    {
        var result = data.GetProperty("result");
        return data.GetProperty("resultType").GetString() switch
        {
            "scalar" => NumberOf(result),
            "vector" => result.GetArrayLength() switch
            {
                0 => QueryResult.Failed("the query returned no series: append 'or vector(0)' if that means zero"),
                1 => NumberOf(result[0].GetProperty("value")),
                _ => QueryResult.Failed("the query returned several series: aggregate them, as with sum()"),
            },
            _ => QueryResult.Failed("the query must return a scalar or an instant vector"),
        };
    }

    private static QueryResult NumberOf(JsonElement pair)
    {
        if (pair.GetArrayLength() != 2
            || !double.TryParse(pair[1].GetString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var value)
            || !double.IsFinite(value))
            return QueryResult.Failed("the query returned NaN or an infinite value");
        return value >= 0 ? new(value) : QueryResult.Failed("the query returned a negative number");
    }
}
