using System.Net;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Events;

namespace Orchestrator.Manager.Api.Webhooks;

/// <summary>Rejects event webhooks that could never deliver an event.</summary>
internal static class EventWebhookValidator
{
    private const int MaxUrlLength = 2000;
    private const int MaxPatterns = 100;

    public static void Check(EventWebhook webhook)
    {
        SpecValidator.Name(webhook.Name);
        Target(webhook);
        if (webhook.Heartbeat is { } interval)
            Heartbeat(webhook, interval);
        else if (webhook.Events.IsEmpty)
            throw ApiException.Bad("Events: at least one is required, such as task.failed or service.*, or * for all");
        if (webhook.Events.Length > MaxPatterns || webhook.Filters.Length > MaxPatterns)
            throw ApiException.Bad($"Events, Filters: more than the limit of {MaxPatterns} of each");
        foreach (var pattern in webhook.Events)
            if (EventPattern.ProblemOf(pattern) is { } problem)
                throw ApiException.Bad($"Events: {problem}");
        ListFilters.Validate(webhook.Filters, EventFilter.Keys);
        if (webhook.Target != WebhookTarget.Http && webhook.Secret.Length > 0)
            throw ApiException.Bad("Secret: events for NATS, Slack and plugins are not signed: remove the secret");
        if (webhook.Target == WebhookTarget.Http && !SigningSecret.IsValid(webhook.Secret))
            throw ApiException.Bad("Secret: expected whsec_ followed by a base64-encoded key of 24 to 64 bytes. To "
                + "generate one: echo \"whsec_$(openssl rand -base64 32)\"");
    }

    private static void Heartbeat(EventWebhook webhook, TimeSpan interval)
    {
        if (interval < TimeSpan.FromSeconds(1) || interval > TimeSpan.FromDays(1))
            throw ApiException.Bad("Heartbeat: expected an interval from 1s to 24h");
        if (webhook.Target != WebhookTarget.Http)
            throw ApiException.Bad("Heartbeat: requires an https:// or http:// URL, and the payload cloudevents");
        if (!webhook.Events.IsEmpty || !webhook.Filters.IsEmpty)
            throw ApiException.Bad("Heartbeat: a monitor would take an event for a heartbeat: create a second webhook "
                + "for the events and filters");
    }

    private static void Target(EventWebhook webhook)
    {
        if (webhook.Url.Length > MaxUrlLength)
            throw ApiException.Bad($"Url: expected a URL of at most {MaxUrlLength} characters");
        if (webhook.Nats is not null && webhook.Target != WebhookTarget.Nats)
            throw ApiException.Bad("Nats: these settings require a nats:// or tls:// URL");
        if (webhook.Nats is { } nats)
        {
            foreach (var server in NatsValidator.Servers(webhook.Url))
                Host(webhook, server);
            NatsValidator.Check(nats);
        }
        else if (webhook.Target != WebhookTarget.Plugin)
            Address(webhook);
    }

    private static void Address(EventWebhook webhook)
    {
        if (!Uri.TryCreate(webhook.Url, UriKind.Absolute, out var url)
            || url.Scheme is not ("http" or "https") || url.Host.Length == 0 || url.Port == 0)
            throw ApiException.Bad("Url: expected a URL such as https://HOST/PATH, nats://HOST:4222 or plugin://NAME");
        if (url.UserInfo.Length > 0)
            throw ApiException.Bad("Url: a username and password in the URL are not sent: remove them. The receiver "
                + "authenticates the sender by the signature");
        Host(webhook, url);
    }

    /// <summary>Only addresses are checked here. A name is resolved and checked for each connection.</summary>
    private static void Host(EventWebhook webhook, Uri url)
    {
        if (!webhook.AllowsLocal && IPAddress.TryParse(url.IdnHost.Trim('[', ']'), out var address)
            && LocalAddresses.KindOf(address, []) is { } kind)
            throw ApiException.Bad($"Url: {address} is {kind}, which points to the manager itself or its local link. "
                + "If that is intended, use --allow-local");
    }
}
