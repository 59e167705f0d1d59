using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class IngressAnnotations
{
    public const string RewriteTarget = Nginx + "rewrite-target";
    public const string UseRegex = Nginx + "use-regex";
    public const string AuthUrl = Nginx + "auth-url";

    private const string Nginx = "nginx.ingress.kubernetes.io/";

    /// <summary>The statements of an auth-snippet that only request what the gateway sends anyway.</summary>
    private static readonly string[] DefaultStatements =
    [
        "proxy_set_header X-Forwarded-Host $http_host", "proxy_set_header X-Forwarded-Host $host",
        "proxy_set_header X-Forwarded-Method $request_method", "proxy_set_header X-Forwarded-Proto $scheme",
    ];

    /// <summary>Parts of the names of annotations that restrict access, or can.</summary>
    private static readonly string[] Restrictions =
    [
        "auth", "whitelist", "allowlist", "allow-list", "blacklist", "denylist", "deny-list", "snippet", "middlewares",
        "plugins", "inbound-cidrs", "security-groups", "waf", "modsecurity", "pomerium.io", "policies",
        "traffic-policy", "jwt", "client-ca", "private-ip", "blocklist", "tls.options",
    ];

    /// <summary>Parts of the names of classes whose controller is not reachable from the internet.</summary>
    private static readonly string[] PrivateClasses = ["internal", "private", "tailscale"];

    /// <summary>Prefixes of annotations that only describe the object, or request what the gateway does.</summary>
    private static readonly string[] Informational =
    [
        "kubernetes.io/ingress.class", "kubernetes.io/tls-acme", "kubectl.kubernetes.io/", "cert-manager.io/",
        "meta.helm.sh/", "helm.sh/", RewriteTarget,
    ];

    /// <returns>the options for the services behind the Ingress, except for <see cref="AuthUrl"/></returns>
    public static OptionSet Translate(Field annotations, Field className, KeyFiles files)
    {
        var options = new OptionSet();
        foreach (var (key, annotation) in annotations.Entries)
        {
            var name = key.Replace(Nginx, "nginx/", StringComparison.Ordinal);
            if (IneffectiveLabels.IsOwn(key))
                options.Set(key, annotation.Text ?? "", annotation);
            else if (!TranslateAuth(name, annotation, annotations, options, files)
                     && !TranslateTraffic(name, annotation, annotations, options))
                ReportUnsupported(key, annotation);
        }
        AddRequestHeader("Host", annotations[Nginx + "upstream-vhost"], options);
        AddRequestHeader("X-Forwarded-Prefix", annotations[Nginx + "x-forwarded-prefix"], options);
        foreach (var name in (Field[])[className, annotations["kubernetes.io/ingress.class"]])
            if (PrivateClasses.Any(part => name.Text?.Contains(part, StringComparison.Ordinal) == true)
                && !options.Labels.ContainsKey(GatewayOptions.AllowedClients.Label))
                name.Error("the gateway accepts every client on all addresses of the nodes: list the allowed ones in "
                    + $"the annotation {GatewayOptions.AllowedClients.Label}");
        return options;
    }

    /// <summary>Dropping an access restriction is an error. Any other annotation only gets a warning.</summary>
    private static void ReportUnsupported(string key, Field annotation)
    {
        if (Informational.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
            return;
        if (Restrictions.Any(part => key.Contains(part, StringComparison.Ordinal)) || annotation.Text == "internal")
            annotation.Error("is not supported, and the site would be open without it: use the annotations "
                + $"{GatewayOptions.BasicAuth.Label}, {RouteOptions.ForwardAuth.Label} or "
                + GatewayOptions.AllowedClients.Label);
        else
            annotation.Warn("has no effect: the gateway's options are the annotations swarmnet.domain.* and "
                + "swarmnet.http.*");
    }

    /// <returns>false if the annotation or its value is not supported</returns>
    private static bool TranslateAuth(string name, Field annotation, Field all, OptionSet options, KeyFiles files)
    {
        var text = annotation.Text ?? "";
        switch (name)
        {
            case "nginx/auth-signin":
                options.Set(RouteOptions.SignIn, text, annotation);
                return true;
            case "nginx/auth-response-headers":
                options.Set(RouteOptions.AuthHeaders, annotation.Text, annotation);
                return true;
            case "nginx/auth-secret" when text.Length > 0:
                if (files.TryUse(KeyFiles.Secret, annotation, "auth") is { } file)
                    options.Set(GatewayOptions.BasicAuth, file.Name, annotation);
                else
                    annotation.Error("expected a Secret of this namespace, with an htpasswd file in its key auth");
                return true;
            case "nginx/auth-type":
                return text == "basic" && all[Nginx + "auth-secret"].Exists;
            case "nginx/auth-snippet":
                return text.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                    .All(DefaultStatements.Contains);
            case "nginx/auth-realm" or "nginx/auth-cache-key" or "nginx/auth-cache-duration":
                annotation.Warn("has no effect");
                return true;
            default:
                return (name, text) is ("nginx/auth-url", not "") or ("nginx/auth-method", "GET")
                    or ("nginx/auth-secret-type", "auth-file");
        }
    }

    /// <inheritdoc cref="TranslateAuth"/>
    private static bool TranslateTraffic(string name, Field annotation, Field all, OptionSet options)
    {
        var text = annotation.Text ?? "";
        switch (name)
        {
            case "nginx/whitelist-source-range" or "nginx/allowlist-source-range":
                options.Set(GatewayOptions.AllowedClients, text, annotation);
                return true;
            case "nginx/ssl-redirect":
                options.Set(GatewayOptions.HttpsRedirect, annotation.Flag == false ? "false" : null, annotation);
                return true;
            case "nginx/proxy-read-timeout":
                options.Set(HttpOptions.Timeout, $"{text.TrimEnd('s')}s", annotation);
                return true;
            case "nginx/backend-protocol":
                if (text.ToUpperInvariant() is "HTTPS" or "GRPCS")
                    options.Set(RouteOptions.BackendTls, "true", annotation);
                else if (text.ToUpperInvariant() is not ("HTTP" or "GRPC"))
                    annotation.Error("is not supported: use HTTP, HTTPS, GRPC or GRPCS");
                return true;
            case "nginx/ssl-passthrough":
                if (annotation.Flag != false)
                    annotation.Error("is not supported: the gateway ends TLS. Use backend-protocol: HTTPS");
                return true;
            case "nginx/proxy-ssl-verify" when annotation.IsTrue:
                annotation.Error("is not supported: the gateway does not verify the certificates of tasks");
                return true;
            case "nginx/limit-rps" when annotation.Number > 0:
                options.Set(HttpOptions.RateLimit, $"{annotation.Number}/s", annotation);
                return true;
            case "nginx/affinity" when text == "cookie":
                var cookie = all[Nginx + "session-cookie-name"].Text ?? "INGRESSCOOKIE";
                options.Set(GatewayOptions.StickyCookie, cookie, annotation);
                return true;
            default:
                return name is "nginx/session-cookie-name" or "nginx/upstream-vhost" or "nginx/x-forwarded-prefix";
        }
    }

    private static void AddRequestHeader(string name, Field annotation, OptionSet options)
    {
        if (annotation.Text is not { } value)
            return;
        var others = options.Labels.GetValueOrDefault(RouteOptions.RequestHeaders.Label);
        if (value.Contains('$'))
            annotation.Warn("has no effect: variables are not supported");
        else
            options.Set(RouteOptions.RequestHeaders, $"{others}\n{name}: {value}".Trim(), annotation);
    }
}
