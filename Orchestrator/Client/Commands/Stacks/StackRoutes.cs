using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// Finds changes to domains that no order of requests can apply. The managers check one service at a time against the
/// stored state, so they would refuse these only midway through the deployment. Pure.
/// </summary>
internal static class StackRoutes
{
    public static IEnumerable<ComposeProblem> Conflicts(StackPlan plan, StackSteps steps) =>
        plan.Services.Zip(steps.Services).SelectMany(
            pair => OfPorts(pair.Second, steps).Concat(OfTlsMode(pair.Second, steps))
                .Concat(OfCertificates(pair.Second, steps)).Concat(OfDrivers(pair.Second, steps)).Take(1),
            (pair, text) => StackConflicts.Error(pair.First, text));

    private static IEnumerable<string> OfPorts(ServiceStep step, StackSteps steps) =>
        from port in step.Wanted.EndpointSpec?.Ports ?? []
        where port.Protocol is null or "tcp" && port.PublishedPort > 0
        from number in new[] { GatewayRules.HttpPort, GatewayRules.HttpsPort }
        where port.PublishedPort <= number && number <= Math.Max(port.PublishedPort, port.PublishedPortEnd ?? 0)
        from other in steps.Services
        where other.Name != step.Name && HostsOf(other.Wanted).Any()
        select $"port {number} is needed by the gateway, because service {other.Name} has a domain: use the label "
            + $"{GatewayOptions.Domains.Label} instead, or publish another port";

    private static IEnumerable<string> OfTlsMode(ServiceStep step, StackSteps steps) =>
        from other in ChangesTlsMode(step) ? steps.Services : []
        where other.Name != step.Name && ChangesTlsMode(other)
        from host in KeptHosts(step).Intersect(KeptHosts(other))
        select $"host {host} is shared with service {other.Name}, so {GatewayOptions.Tls.Label} cannot change: deploy "
            + "the new mode with the host on only one service, then add the host to the others again";

    /// <summary>A secret is rotated before the services change, and must still cover their previous hosts.</summary>
    private static IEnumerable<string> OfCertificates(ServiceStep step, StackSteps steps) =>
        from secret in steps.Secrets
        where secret.Kind == FileStepKind.Replace && step.Before is not null && Uses(step.Before.Spec, secret)
        let names = NamesIn(secret.Wanted!.Data ?? default)
        from host in HostsOf(step.Before!.Spec).Except(Uses(step.Wanted, secret) ? HostsOf(step.Wanted) : [])
        where names.Length > 0 && !names.Any(name => DomainName.Covers(name, host))
        select $"the new certificate in secret {secret.Name} is not valid for {host}, which the service has until it "
            + "is updated: give the secret a new name, so that the domains and the certificate change together";

    private static IEnumerable<string> OfDrivers(ServiceStep step, StackSteps steps) =>
        from secret in steps.Secrets
        where secret.Wanted?.Driver is not null
        from spec in new[] { step.Wanted, step.Before?.Spec }.OfType<ServiceSpecDto>()
        where Uses(spec, secret)
            || GatewayOptions.BasicAuth.Read(spec.Labels).Equals(secret.Name, StringComparison.OrdinalIgnoreCase)
        select $"the gateway needs secret {secret.Name}, but a driver provides values only to tasks";

    private static bool ChangesTlsMode(ServiceStep step) => step.Before is { } before
        && GatewayOptions.Tls.Read(before.Spec.Labels) != GatewayOptions.Tls.Read(step.Wanted.Labels);

    private static IEnumerable<string> KeptHosts(ServiceStep step) =>
        HostsOf(step.Before!.Spec).Intersect(HostsOf(step.Wanted));

    private static IEnumerable<string> HostsOf(ServiceSpecDto spec) =>
        GatewayOptions.Domains.Read(spec.Labels).Concat(GatewayOptions.Redirects.Read(spec.Labels))
            .Select(route => route.Host);

    private static bool Uses(ServiceSpecDto spec, FileStep secret) =>
        GatewayOptions.Certificates.Read(spec.Labels).Contains(secret.Name, StringComparer.OrdinalIgnoreCase);

    /// <returns>nothing for a private key, and for an unreadable file, which the managers report</returns>
    private static string[] NamesIn(ReadOnlyMemory<byte> pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(SavedText.Decode(pem.Span));
            return
            [
                .. certificates.SelectMany(one => one.Extensions.OfType<X509SubjectAlternativeNameExtension>())
                    .SelectMany(names => names.EnumerateDnsNames()).Select(name => name.ToLowerInvariant()),
            ];
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return [];
        }
        finally
        {
            foreach (var certificate in certificates)
                certificate.Dispose();
        }
    }
}
