namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The outcome of a write, as seen by its client.</summary>
internal enum WriteOutcome
{
    Acknowledged,

    /// <summary>The write was not applied and never will be.</summary>
    Refused,

    /// <summary>The write may have been applied, or may be applied later.</summary>
    Unknown,

    /// <summary>The connection could not be established.</summary>
    NotSent,
}

internal static class WriteOutcomes
{
    /// <param name="limit">the request timeout</param>
    public static async Task<(WriteOutcome Outcome, ApiAnswer? Answer)> SendAsync(
        ApiSocket manager, HttpMethod method, string url, string? body, TimeSpan limit)
    {
        using var end = new CancellationTokenSource(limit);
        try
        {
            var answer = await manager.SendAsync(method, url, body, end.Token);
            return (Of(answer), answer);
        }
        catch (HttpRequestException exception) when (exception.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return (WriteOutcome.NotSent, null);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or OperationCanceledException)
        {
            return (WriteOutcome.Unknown, null);
        }
    }

    /// <summary>An error that does not report an unknown outcome counts as a promise that nothing changed.</summary>
    /// <exception cref="InvalidOperationException">a response that no fault explains</exception>
    public static WriteOutcome Of(ApiAnswer answer)
    {
        if (answer.Status is >= 200 and <= 299)
            return WriteOutcome.Acknowledged;
        if (answer.Body.Contains("internal error"))
            throw new InvalidOperationException($"a defect: {answer.Status} {answer.Body}");
        return answer.Body.Contains("not known whether") || answer.Body.Contains("the daemon is stopping")
            ? WriteOutcome.Unknown
            : WriteOutcome.Refused;
    }
}
