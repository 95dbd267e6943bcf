# `stele migrate kubeadm`: moves a kubeadm cluster from etcd to Stele, one node at a time.
stele_library(stele_kubeadm
  SOURCES command.cc kubectl.cc manifest.cc move_plan.cc move_steps.cc node_files.cc node_survey.cc
          pod_changes.cc
  LIBS stele_follow_commands stele_offline stele_system stele_text_files)
stele_optimize(0 stele_kubeadm)
