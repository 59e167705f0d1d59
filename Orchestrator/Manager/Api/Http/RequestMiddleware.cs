using System.Diagnostics;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Backups;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Http;

/// <summary>Middleware for every request: common headers, the API version prefix, and error responses.</summary>
internal sealed partial class RequestMiddleware(
    RequestDelegate next, ApiContext context, RequestBodyLimiter bodies, ILogger logger)
{
    private readonly string _server = $"swarmnet/{context.Node.Engine.DaemonVersion} (linux)";

    public async Task InvokeAsync(HttpContext http)
    {
        var headers = http.Response.Headers;
        headers["Api-Version"] = ApiVersions.Text(ApiVersions.Newest);
        headers["Docker-Experimental"] = "false";
        headers["Ostype"] = "linux";
        headers.Server = _server;
        var begin = Stopwatch.GetTimestamp();
        using var span = Spans.StartServer(http.Request.Method, http.Request.Headers.TraceParent);
        try
        {
            var (rest, minor) = ApiVersions.StripPrefix(http.Request.Path.Value ?? "/");
            http.Request.Path = rest;
            http.Features.Set(new RequestVersion(minor));
            http.Features.Set(bodies);
            await next(http);
        }
        catch (Exception e) when (!http.RequestAborted.IsCancellationRequested)
        {
            await WriteErrorAsync(http, e);
        }
        catch (OperationCanceledException)
        {
            // The client disconnected.
        }
        if (span is not null)
            Describe(span, http);
        var time = Stopwatch.GetElapsedTime(begin);
        LogAnswered(http.Request.Method, http.Request.Path, http.Response.StatusCode, time);
    }

    private static void Describe(Activity span, HttpContext http)
    {
        // Use the route template, because ids and names would make span names unbounded.
        if (http.GetEndpoint() is RouteEndpoint { RoutePattern.RawText: { } route })
            span.DisplayName = $"{http.Request.Method} {route}";
        span.SetTag("http.request.method", http.Request.Method).SetTag("url.path", http.Request.Path.Value)
            .SetTag("http.response.status_code", http.Response.StatusCode);
    }

    private Task WriteErrorAsync(HttpContext http, Exception error)
    {
        if (http.Response.HasStarted)
        {
            LogCutOff(error, http.Request.Method, http.Request.Path);
            AuditTarget.Fail(http);
            http.Abort();
            return Task.CompletedTask;
        }
        if (ToApiError(error) is { } expected)
            return Respond.ErrorAsync(http, expected);
        LogFailed(error, http.Request.Method, http.Request.Path);
        return Respond.ErrorAsync(http, StatusCodes.Status500InternalServerError,
            $"internal error ({error.GetType().Name}): the daemon's log has the details");
    }

    /// <returns>null for an unexpected exception, which is a bug</returns>
    public static ApiException? ToApiError(Exception error) => error switch
    {
        ApiException api => api,
        StorageException backup => backup.Failure switch
        {
            StorageFailure.Invalid => ApiException.Bad(error.Message),
            StorageFailure.Forbidden => ApiException.Forbidden(error.Message),
            StorageFailure.Missing => ApiException.Missing(error.Message),
            StorageFailure.Conflict => ApiException.Conflict(error.Message),
            StorageFailure.InUse => ApiException.Conflict(error.Message, ErrorCodes.InUse),
            StorageFailure.TooLarge => new(StatusCodes.Status500InternalServerError, error.Message),
        },
        // As in Docker, only a registry's 4xx status is passed on.
        RegistryException { Status: var status } => new(status is >= 400 and < 500 ? status : 500, error.Message),
        BadHttpRequestException bad => new(bad.StatusCode, bad.Message),
        ProposalException { Failure: ProposalFailure.TooLarge } =>
            new(StatusCodes.Status413PayloadTooLarge, error.Message),
        ProposalException { Failure: ProposalFailure.NoLeader } => new(
            StatusCodes.Status500InternalServerError, $"{NodeRoleErrors.NoLeader} ({error.Message})",
            ErrorCodes.NoLeader),
        ProposalException { Failure: ProposalFailure.TooNew } =>
            ApiException.Unavailable(error.Message, ErrorCodes.UpgradeRequired),
        ProposalException => ApiException.Unavailable(error.Message),
        OperationCanceledException => ApiException.Unavailable("the daemon is stopping: try again"),
        _ => null,
    };

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Method} {Path}: {Status} in {Time}")]
    private partial void LogAnswered(string method, PathString path, int status, TimeSpan time);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Method} {Path} failed")]
    private partial void LogFailed(Exception error, string method, PathString path);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Method} {Path} failed after part of the response was sent")]
    private partial void LogCutOff(Exception error, string method, PathString path);
}

internal sealed record RequestVersion(int Minor);
