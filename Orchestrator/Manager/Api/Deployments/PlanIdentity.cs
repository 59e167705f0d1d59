using System.Security.Cryptography;
using System.Text;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>Hashes the writes of a plan, the versions of the objects that they name, and the verdicts on one-shots. The
/// progress of tasks is no part of it. Pure.</summary>
internal static class PlanIdentity
{
    public static string Of(StateSnapshot before, IStackWrites plan, IEnumerable<OneShotVerdict> verdicts)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Add($"{plan.Revision.Stack} {plan.Revision.RollbackTo}");
        foreach (var write in plan.Writes)
        {
            var (state, operation) = (before.In(write.Namespace), write.Operation);
            var (service, policy) =
                (state.ServiceNamed(write.Name), state.BackupPolicyNamed(write.Namespace, write.Name));
            Add($"{write.Namespace} {write.Name} {operation.Action} {operation.Kind} {service?.Id} {service?.Revision} "
                + $"{state.SecretNamed(write.Name)?.Meta.Version} {state.ConfigNamed(write.Name)?.Meta.Version} "
                + $"{state.Named(StoredKinds.ServiceNames, write.Name)?.Meta.UpdatedAt.UtcTicks}");
            hash.AppendData(operation.SerializeContent());
            hash.AppendData(policy is null ? [] : RecordSerializer.Serialize(RecordedBackupPolicy.Of(policy)));
        }
        foreach (var verdict in verdicts)
            Add($"{verdict.Service.Namespace} {verdict.Service.Spec.Name} {verdict.Action}");
        return Convert.ToHexStringLower(hash.GetCurrentHash());

        void Add(string line) => hash.AppendData(Encoding.UTF8.GetBytes($"\n{line}\n"));
    }
}
