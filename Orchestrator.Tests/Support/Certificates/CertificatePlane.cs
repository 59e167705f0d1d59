using System.Text;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Certificates;

namespace Orchestrator.Tests.Support.Certificates;

/// <summary>Certificates on a <see cref="ControlPlane"/>. No loop runs, so nothing resolves or contacts a name.</summary>
internal static class CertificatePlane
{
    public const string Directory = "https://ca.test/directory";

    /// <summary>Counts as public. ISO 3166 reserves the code, so it is never delegated.</summary>
    public const string Public = "example.zz";

    public static ServiceSpec Spec(string domains, string tls = "auto", string secrets = "", string space = "", string name = "web")
    {
        var labels = StringMap.Empty.Add("swarmnet.domain", domains).Add("swarmnet.domain.tls", tls);
        return new ServiceSpec
        {
            Name = name, Namespace = space,
            Labels = secrets.Length > 0 ? labels.Add("swarmnet.domain.certificate", secrets) : labels,
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
        };
    }

    public static ControlPlane Create(bool hasOwnCa = false)
    {
        var plane = new ControlPlane();
        plane.AddCluster();
        plane.Apply(Change.Create(new ClusterNamespace { Name = "blue" }));
        if (hasOwnCa)
            plane.UseDirectory(Directory);
        return plane;
    }

    public static void UseDirectory(this ControlPlane plane, string url)
    {
        var settings = CertificateSources.SettingsOf(plane.State) with { DirectoryUrl = url };
        plane.Apply(settings.Meta.Version == 0 ? Change.Create(settings) : Change.Update(settings));
    }

    public static Service Deploy(this ControlPlane plane, ServiceSpec spec)
    {
        var id = new ServiceId($"id-{spec.Namespace}{spec.Name}");
        if (plane.State.Service(id) is null)
            plane.Apply([.. UserWrites.Create(plane.State, id, spec, plane.Now)]);
        else
            plane.UpdateService(id, _ => spec);
        return plane.State.Service(id)!;
    }

    public static void Undeploy(this ControlPlane plane, Service service) =>
        plane.UpdateService(service.Id, spec => spec with { Labels = StringMap.Empty });

    public static void PutSecret(this ControlPlane plane, string name, string text, string space = "") =>
        plane.PutSecret(name, Encoding.UTF8.GetBytes(text), space);

    public static void PutSecret(this ControlPlane plane, string name, byte[] data, string space = "")
    {
        var secret = new Secret { Id = new FileId(plane.Ids.Next()), Name = name, Namespace = space, Data = data };
        if (plane.State.In(space).SecretNamed(name) is { } present)
            plane.Apply([.. FileVersions.RotationChanges(plane.State, present, secret, plane.Now)]);
        else
            plane.Apply(Change.Create(secret));
    }

    /// <summary>Applies the plan's changes until it has none.</summary>
    public static CertificatePlan Plan(this ControlPlane plane)
    {
        for (var round = 0; round < 4; round++)
        {
            var plan = new CertificatePlan(plane.State, DesiredCertificate.Of(plane.State), plane.Now);
            if (plan.Changes.Count == 0)
                return plan;
            plane.Apply([.. plan.Changes]);
        }
        throw new AssertionException("the plan does not settle");
    }

    public static DomainCertificate? Row(this StateSnapshot state, string host) =>
        state.All(StoredKinds.Certificates).GetValueOrDefault(host);

    /// <summary>Stores what a successful order or signature would.</summary>
    public static void Issue(this ControlPlane plane, DomainCertificate row) => plane.Apply(Change.Update(CertificateTransitions.Issued(
        row.Source == CertificateSource.Acme ? CertificateTransitions.WithAttempt(row, plane.Now) : row,
        new IssuedCertificate
        {
            Source = row.Source, Chain = plane.Ids.Next(), NotBefore = plane.Now, NotAfter = plane.Now.AddDays(90),
            RenewAt = plane.Now.AddDays(60),
            Origin = row.Source == CertificateSource.Acme ? CertificateSources.SettingsOf(plane.State).DirectoryUrl : "",
        })));

    public static void Fail(this ControlPlane plane, DomainCertificate row, AcmeException? error = null) =>
        plane.Apply(Change.Update(CertificateTransitions.Failed(
            CertificateTransitions.WithAttempt(row, plane.Now), error ?? new AcmeException("refused"), null,
            CertificateSources.SettingsOf(plane.State), plane.Now)));

    public static string? Served(this ControlPlane plane, Service service) =>
        ServedCertificates.Of(plane.State, plane.State.Service(service.Id)!).SingleOrDefault()?.Chain;
}
