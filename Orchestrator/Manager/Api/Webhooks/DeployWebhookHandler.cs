using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Serves deploy webhook calls. A caller without a valid secret learns nothing, not even that webhooks exist.
/// The path contains the secret, so no message shows it.</summary>
internal sealed partial class DeployWebhookHandler(ApiContext context, ILogger logger)
{
    /// <summary>Bytes. The body is only read to recognize notifications that are not pushes.</summary>
    public const int MaxCallBody = 256 * 1024;

    /// <summary>The rate limit per webhook: a burst, then one call per interval.</summary>
    private const int Burst = 10;
    private const int IntervalSeconds = 6;

    private readonly ConcurrentDictionary<HookId, TokenBucket> _rates = new();

    public static string PathOf(string secret) => WebhookAuthenticator.Prefix + secret;

    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapPost(PathOf("{secret}"), UpdateAsync).Requires(Verb.Update, "service-image");

    /// <summary>Replaces <see cref="RequestMiddleware"/>, which logs and traces paths.</summary>
    public async Task HandleErrorsAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http);
        }
        catch (Exception e) when (!http.RequestAborted.IsCancellationRequested)
        {
            var expected = RequestMiddleware.ToApiError(e);
            if (expected is null)
                LogFailed(e);
            await Respond.ErrorAsync(http, expected ?? new ApiException(
                StatusCodes.Status500InternalServerError, "internal error: the daemon's log has the details"));
        }
        catch (OperationCanceledException)
        {
            // The client disconnected.
        }
    }

    private async Task UpdateAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var webhook = http.Features.GetRequiredFeature<DeployWebhook>();
        manager.Audit?.Name = manager.State.Service(webhook.ServiceId)?.Spec.Name;
        manager.Audit?.OnCommit(hasChanged: false); // most calls find no new image, and commit nothing
        var body = await ReadBodyAsync(http);
        var spec = (manager.State.Service(webhook.ServiceId) ?? throw NotFound()).Spec;
        if (WarningIfIgnored(http, body, manager.State, spec) is { } warning) // it does not use up the rate limit
        {
            var ignored = new ServiceHookAnswerDto
            {
                Service = spec.Name, Image = spec.Template.Container.Image, Warning = warning,
            };
            await Respond.JsonAsync(http, ignored, WireJson.Default.ServiceHookAnswerDto);
            return;
        }
        if (!_rates.GetOrAdd(webhook.Id, _ => new TokenBucket(Burst, 1.0 / IntervalSeconds, manager.Time)).TryTake())
        {
            http.Response.Headers.RetryAfter = IntervalSeconds.ToString(CultureInfo.InvariantCulture);
            throw new ApiException(StatusCodes.Status429TooManyRequests,
                $"this webhook was called too often: the limit is {60 / IntervalSeconds} calls per minute");
        }
        manager = await LeaderVerdicts.AdoptAsync(manager, http.RequestAborted);
        var result = await new ImageUpdate(manager, context.Registries).RunAsync(
            webhook, Argument(http, "tag"), Argument(http, "image"), http.RequestAborted);
        LogUpdated(webhook.Id, result.Service, result.Image, result.Changed);
        await Respond.JsonAsync(http, result, WireJson.Default.ServiceHookAnswerDto);
    }

    /// <summary>A registry may call the webhook for all its events, and describes each in the body.</summary>
    private static string? WarningIfIgnored(
        HttpContext http, ReadOnlyMemory<byte> body, StateSnapshot state, ServiceSpec spec)
    {
        // The webhook itself resolves a tag, which the registry reports as a pull in another call.
        if (RegistryNotification.ChangesNoTag(body))
            return "ignored: the notification is not about an image push";
        if (http.Request.QueryString.HasValue || !ImageName.TryParse(spec.Template.Container.Image, out var image))
            return null;
        // After a rollback, the tag points to a newer digest. The push of another image must not deploy it again.
        return RegistryNotification.IsAboutOtherImages(body, ImageUpdate.PlainNameOf(state, spec, image))
            ? "ignored: the notification is not about this image"
            : null;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadBodyAsync(HttpContext http)
    {
        if (http.Request.ContentLength > MaxCallBody)
            throw TooLarge();
        var body = new byte[(http.Request.ContentLength ?? MaxCallBody) + 1];
        var length = await http.Request.Body.ReadAtLeastAsync(
            body, body.Length, throwOnEndOfStream: false, http.RequestAborted);
        return length > MaxCallBody ? throw TooLarge() : body.AsMemory(0, length);
    }

    private static ApiException TooLarge() =>
        new(StatusCodes.Status413PayloadTooLarge, $"the body is larger than the limit of {MaxCallBody} bytes");

    /// <summary>An empty value comes from an unset variable, and must not be treated as an omitted argument.</summary>
    private static string Argument(HttpContext http, string name)
    {
        var value = http.Argument(name);
        if (value.Length == 0 && http.Request.Query.ContainsKey(name))
            throw ApiException.Bad($"{name} is empty: is a variable unset? Omit {name}= to update the service to the "
                + "current digest of its own tag");
        return value;
    }

    public static ApiException NotFound() => ApiException.Missing("page not found");

    [LoggerMessage(Level = LogLevel.Information,
        Message = "deploy webhook {Hook} was called: service {Service} has image {Image} (changed: {Changed})")]
    private partial void LogUpdated(HookId hook, string service, string image, bool changed);

    [LoggerMessage(Level = LogLevel.Error, Message = "a deploy webhook call failed")]
    private partial void LogFailed(Exception error);
}
