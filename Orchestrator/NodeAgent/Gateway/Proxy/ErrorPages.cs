using Microsoft.AspNetCore.Http;

namespace Orchestrator.NodeAgent.Gateway.Proxy;

/// <summary>The custom error pages of one policy. They replace the body of a response, and keep its status.</summary>
internal sealed class ErrorPages(GatewayPolicy policy, ImmutableArray<GatewayPage> pages)
{
    /// <summary>A response from an authentication service is kept, because it may be a login form.</summary>
    public GatewayPage? For(LocalReply reply)
    {
        if (ReferenceEquals(reply, LocalReply.Maintenance))
            return Named(policy.MaintenancePage);
        return reply.Relayed is null ? For(reply.Status) : null;
    }

    /// <summary>A task's own error is replaced only for browsers, because programs read its body.</summary>
    public GatewayPage? ForTask(int status, HttpRequest request) =>
        status >= 400 && request.Headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase)
            ? For(status)
            : null;

    public static ValueTask WriteAsync(HttpResponse response, GatewayPage page)
    {
        var headers = response.Headers;
        headers.ContentEncoding = headers.ContentDisposition = headers.ETag = headers.LastModified = default;
        headers.CacheControl = "no-store";
        response.ContentType = "text/html; charset=utf-8";
        response.ContentLength = page.Html.Length;
        return response.Body.WriteAsync(page.Html);
    }

    private GatewayPage? For(int status)
    {
        var match = policy.ErrorPages.LastOrDefault(page => page.Status == status);
        if (status is 502 or 503 or 504)
            match ??= policy.ErrorPages.LastOrDefault(page => page.Status == 0); // the default page
        return Named(match?.Config);
    }

    private GatewayPage? Named(string? config) =>
        pages.FirstOrDefault(page => page.Config.Equals(config, StringComparison.OrdinalIgnoreCase));
}
