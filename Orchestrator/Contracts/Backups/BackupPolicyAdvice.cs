using Orchestrator.Core.Names;

namespace Orchestrator.Contracts;

public static class BackupPolicyAdvice
{
    public static BackupAdvice Advice(this BackupPolicyDto policy)
    {
        var repository = policy.Repository;
        return new(policy.Volume, repository.Location, repository.PasswordSecret)
        {
            AccessKeySecret = repository.AccessKeySecret, SecretKeySecret = repository.SecretKeySecret,
            Region = repository.Region, HasCertificates = repository.CaCertificates is { Length: > 0 },
        };
    }
}
