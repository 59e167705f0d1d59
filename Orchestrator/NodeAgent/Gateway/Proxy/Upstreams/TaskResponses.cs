using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>Classifies a task's response, and repairs the headers that Kestrel or YARP would mishandle.</summary>
internal static class TaskResponses
{
    public static bool MayHaveBody(int status) =>
        status is not (StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent);

    public static bool HasBodyOfUnknownLength(HttpResponse response) =>
        response is { ContentLength: null, StatusCode: >= 200 and not (204 or 205 or 304) }
        && !HttpMethods.IsHead(response.HttpContext.Request.Method)
        && !HttpMethods.IsConnect(response.HttpContext.Request.Method);

    public static bool IsEventStream(HttpResponse response) =>
        response.ContentType?.StartsWith("text/event-stream", StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>A feed is a possibly endless sequence of JSON lines or images that is not a download.</summary>
    public static bool IsFeed(HttpResponse response) =>
        response.ContentType?.Split(';')[0] is "application/x-ndjson" or "multipart/x-mixed-replace"
        && response.Headers.ContentDisposition.Count == 0;

    /// <summary>Kestrel rejects duplicate Content-Length headers, but browsers accept them if they are equal.</summary>
    public static void MergeEqualLengths(HttpContentHeaders headers)
    {
        if (headers.NonValidated.TryGetValues("Content-Length", out var lengths) && lengths.Count > 1
            && lengths.Distinct().ToArray() is [var length] && headers.Remove("Content-Length"))
            headers.TryAddWithoutValidation("Content-Length", length);
    }

    public static void RepairCopiedHeaders(HttpResponseMessage fromTask, HttpResponse toClient)
    {
        // YARP drops the HSTS header, so restore the value that the application sent.
        if (fromTask.Headers.NonValidated.TryGetValues("Strict-Transport-Security", out var security))
            toClient.Headers.StrictTransportSecurity = security.ToString();
        if (!MayHaveBody((int)fromTask.StatusCode))
            toClient.ContentLength = null; // Kestrel would fail the response
    }
}
