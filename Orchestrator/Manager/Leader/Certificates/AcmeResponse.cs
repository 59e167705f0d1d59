using System.Text.Json;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>A response of the CA. A missing field, or one of another type, reads as empty.</summary>
/// <param name="Location">empty if there is none</param>
internal sealed record AcmeResponse(int Status, string Body, string Location, TimeSpan? RetryAfter)
{
    private const string ProblemPrefix = "urn:ietf:params:acme:error:";
    private const int MaxDetailLength = 600;

    public AcmeJson Json { get; } = AcmeJson.Parse(Body);

    public AcmeException ToException()
    {
        var isLimited = Status == 429 || TypeOf(Json) == "rateLimited";
        // A response without an ACME problem type may come from a proxy, and says nothing about the order.
        var isFromCa = Json["type"].Text.StartsWith(ProblemPrefix, StringComparison.Ordinal);
        return new AcmeException($"the CA responded with status {Status}: {Describe(Json)}")
        {
            Type = TypeOf(Json), Status = Status, RetryAfter = RetryAfter,
            IsTransient = Status >= 500 || !isFromCa || isLimited || TypeOf(Json) == "badNonce",
        };
    }

    /// <summary>A problem document (RFC 7807) as one line of limited length.</summary>
    public static string Describe(AcmeJson problem)
    {
        var details = problem["subproblems"].Items.Prepend(problem).Select(one => one["detail"].Text)
            .Where(detail => detail.Length > 0).DefaultIfEmpty("no details");
        var text = string.Join("; ", details) + (TypeOf(problem) is { Length: > 0 } type ? $" ({type})" : "");
        return string.Concat(
            text.Take(MaxDetailLength).Select(c => char.IsControl(c) || char.IsSurrogate(c) ? ' ' : c));
    }

    private static string TypeOf(AcmeJson problem) =>
        problem["type"].Text.Replace(ProblemPrefix, "", StringComparison.Ordinal);
}

internal readonly struct AcmeJson(JsonElement element)
{
    public string Text
    {
        get
        {
            try
            {
                return element.ValueKind == JsonValueKind.String ? element.GetString()! : "";
            }
            catch (InvalidOperationException)
            {
                // An escape sequence is not valid UTF-16.
                return "";
            }
        }
    }

    public bool IsTrue => element.ValueKind == JsonValueKind.True;

    public bool IsObject => element.ValueKind == JsonValueKind.Object;

    public IEnumerable<AcmeJson> Items =>
        element.ValueKind == JsonValueKind.Array ? element.EnumerateArray().Select(item => new AcmeJson(item)) : [];

    public AcmeJson this[string name] =>
        IsObject && element.TryGetProperty(name, out var value) ? new AcmeJson(value) : default;

    public static AcmeJson Parse(string text)
    {
        try
        {
            return new AcmeJson(JsonElement.Parse(text));
        }
        catch (JsonException)
        {
            return default;
        }
    }
}
