using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>The annotations with which an Ingress configures its controller.</summary>
internal static class IngressAnnotations
{
    public const string RewriteTarget = "nginx.ingress.kubernetes.io/rewrite-target";

    /// <summary>Parts of the names of annotations that restrict access, or can.</summary>
    private static readonly string[] Restrictions =
    [
        "auth", "whitelist", "allowlist", "allow-list", "blacklist", "denylist", "deny-list", "snippet", "middlewares",
        "plugins", "inbound-cidrs", "security-groups", "waf", "modsecurity",
    ];

    /// <summary>Parts of the names of classes whose controller is not reachable from the internet.</summary>
    private static readonly string[] PrivateClasses = ["internal", "private", "tailscale"];

    /// <summary>Prefixes of annotations that only describe the object, or ask for what the gateway does.</summary>
    private static readonly string[] Informational =
    [
        "kubernetes.io/ingress.class", "kubernetes.io/tls-acme", "kubectl.kubernetes.io/", "cert-manager.io/",
        "meta.helm.sh/", "helm.sh/", RewriteTarget,
    ];

    /// <returns>the options for the services behind the Ingress</returns>
    public static OptionSet Translate(Field annotations, Field className)
    {
        var options = new OptionSet();
        foreach (var (key, annotation) in annotations.Entries)
        {
            var text = annotation.Text ?? "";
            switch (key.Replace("nginx.ingress.kubernetes.io/", "nginx/", StringComparison.Ordinal))
            {
                case var _ when key.StartsWith(LabelNames.Prefix, StringComparison.Ordinal):
                    options.Set(key, text, annotation);
                    break;
                case "nginx/whitelist-source-range" or "nginx/allowlist-source-range":
                    options.Set(GatewayOptions.AllowedClients, text, annotation);
                    break;
                case "nginx/ssl-redirect":
                    options.Set(GatewayOptions.HttpsRedirect, annotation.Flag == false ? "false" : null, annotation);
                    break;
                case "nginx/proxy-read-timeout":
                    options.Set(HttpOptions.Timeout, $"{text.TrimEnd('s')}s", annotation);
                    break;
                case "nginx/backend-protocol" or "nginx/ssl-passthrough":
                    if (text != "HTTP" && annotation.Flag != false)
                        annotation.Error("is not supported: the gateway sends plain HTTP to tasks");
                    break;
                case var _ when Informational.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)):
                    break;
                case var _ when Restrictions.Any(part => key.Contains(part, StringComparison.Ordinal))
                    || text == "internal":
                    annotation.Error("is not supported, and the site would be open without it: use the annotations "
                        + $"{GatewayOptions.BasicAuth.Label} or {GatewayOptions.AllowedClients.Label}");
                    break;
                default:
                    annotation.Warn("has no effect: the gateway's options are the annotations swarmnet.domain.* and "
                        + "swarmnet.http.*");
                    break;
            }
        }
        foreach (var name in (Field[])[className, annotations["kubernetes.io/ingress.class"]])
            if (PrivateClasses.Any(part => name.Text?.Contains(part, StringComparison.Ordinal) == true)
                && !options.Labels.ContainsKey(GatewayOptions.AllowedClients.Label))
                name.Error("the gateway accepts every client on all addresses of the nodes: list the allowed ones in "
                    + $"the annotation {GatewayOptions.AllowedClients.Label}");
        return options;
    }
}
